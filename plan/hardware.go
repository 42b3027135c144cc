package plan

// Hardware is what the installer finds in a machine. An unknown value is empty.
type Hardware struct {
	Arch      string         `json:"arch" doc:"amd64 or arm64"`
	Model     string         `json:"model,omitempty" doc:"vendor and product"`
	BIOS      string         `json:"bios,omitempty" doc:"version of the firmware"`
	CPU       string         `json:"cpu,omitempty" doc:"model of the processors"`
	Sockets   int            `json:"sockets"`
	Cores     int            `json:"cores" doc:"of all sockets"`
	Threads   int            `json:"threads" doc:"of all sockets"`
	MemoryMiB int64          `json:"memory_mib" doc:"memory that the kernel can use"`
	DIMMs     []HardwarePart `json:"dimms,omitempty"`
	Disks     []HardwarePart `json:"disks,omitempty" doc:"local disks, without USB and SAN"`
	Cards     []HardwarePart `json:"cards,omitempty" doc:"PCI functions for network, storage, graphics and computation"`
	// DisksIncomplete is normal in the small initrd, which has few drivers.
	DisksIncomplete bool `json:"disks_incomplete,omitempty" doc:"the initrd had no driver for a disk controller"`
	// Microcode is a list of package microcode.
	Microcode string `json:"microcode,omitempty" since:"9" doc:"CPUs whose microcode the machine needs: amd, or intel-FAMILY-MODEL-STEPPING-PLATFORM, with commas"`

	SecureBoot bool     `json:"secure_boot,omitempty" since:"9" doc:"the firmware enforces Secure Boot"`
	UEFICAs    []string `json:"uefi_cas,omitempty" since:"9" doc:"names of the certificates that the firmware trusts, from the UEFI variable db"`
}

// HardwarePart describes the equal parts of a machine.
type HardwarePart struct {
	Count  int      `json:"count"`
	Name   string   `json:"name"`
	Size   int64    `json:"size,omitempty" doc:"bytes of one part"`
	Places []string `json:"places,omitempty" doc:"slots of DIMMs, or PCI addresses of cards"`
}
