package dhcp

import (
	"net"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// ProbeSolicit returns the DHCPv6 request of a UEFI firmware, and a function that recognizes an answer with an address or a boot
// file. Like the request of [Probe], it gets no answer from heads.
func ProbeSolicit() (request []byte, isOffer func(answer []byte) bool, _ error) {
	const uefiEnterprise = 343
	hardware, _ := net.ParseMAC(string(probeMAC)) // valid
	solicit, err := dhcpv6.NewSolicit(hardware,
		dhcpv6.WithClientID(&dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: hardware}),
		dhcpv6.WithArchType(iana.EFI_X86_64), dhcpv6.WithRequestedOptions(dhcpv6.OptionBootfileURL),
		dhcpv6.WithOption(&dhcpv6.OptVendorClass{EnterpriseNumber: uefiEnterprise, Data: [][]byte{[]byte("PXEClient:Arch:00007:UNDI:003000")}}))
	if err != nil {
		return nil, nil, err
	}
	return solicit.ToBytes(), func(answer []byte) bool {
		m, err := dhcpv6.MessageFromBytes(answer)
		if err != nil || m.TransactionID != solicit.TransactionID || m.MessageType != dhcpv6.MessageTypeAdvertise {
			return false
		}
		addresses := m.Options.OneIANA()
		hasAddress := addresses != nil && addresses.Options.OneAddress() != nil
		return hasAddress || m.Options.BootFileURL() != ""
	}, nil
}
