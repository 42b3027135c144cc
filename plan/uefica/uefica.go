// Package uefica names the certificates of Secure Boot: those in the signatures of a program, and those that a firmware trusts.
// The names are for messages. The package verifies no signature.
package uefica

import (
	"cmp"
	"crypto/x509/pkix"
	"debug/pe"
	"encoding/asn1"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"unicode"
)

const (
	// MaxNames limits a list, because the heads store the lists. A longer list counts as unknown.
	MaxNames = 32
	maxName  = 64      // bytes
	maxTable = 1 << 20 // bytes of all signatures of a program
)

// certificate is the start of an X.509 certificate. Package x509 refuses certificates that firmware accepts, such as
// those with a negative serial number.
type certificate struct {
	Body struct {
		Version           int `asn1:"optional,explicit,tag:0"`
		Serial, Algorithm asn1.RawValue
		Issuer            pkix.RDNSequence
		Validity          asn1.RawValue
		Subject           pkix.RDNSequence
	}
}

// signature is a ContentInfo with SignedData (RFC 2315).
type signature struct {
	Type asn1.ObjectIdentifier
	Data struct {
		Version, Algorithms, Content asn1.RawValue
		Certificates                 []certificate   `asn1:"optional,tag:0"`
		Revocations                  []asn1.RawValue `asn1:"optional,tag:1"`
		Signers                      []struct {
			Version     int
			Certificate struct{ Issuer pkix.RDNSequence }
		} `asn1:"set"`
	} `asn1:"explicit,tag:0"`
}

// OfProgram returns the CAs that have issued the certificates of the signers of a PE file. chains has all names from the signers
// to their roots: a firmware can trust any of them. Both lists are nil if a signature cannot be read.
func OfProgram(program io.ReaderAt) (issuers, chains []string) {
	const headerSize, alignment = 8, 8 // of a WIN_CERTIFICATE, which starts with its size
	for table := signatureTable(program); len(table) >= headerSize; {
		size := int(binary.LittleEndian.Uint32(table))
		if size < headerSize || size > len(table) {
			return nil, nil
		}
		var s signature
		if _, err := asn1.Unmarshal(table[headerSize:size], &s); err != nil {
			return nil, nil
		}
		for _, signer := range s.Data.Signers {
			issuers = append(issuers, nameOf(signer.Certificate.Issuer))
		}
		for _, c := range s.Data.Certificates {
			chains = append(chains, nameOf(c.Body.Subject), nameOf(c.Body.Issuer))
		}
		padded := (size + alignment - 1) / alignment * alignment
		table = table[min(padded, len(table)):]
	}
	chains = append(chains, issuers...)
	return Limited(issuers), Limited(chains)
}

// IsSigned reports whether a PE file has a signature.
func IsSigned(program io.ReaderAt) bool { return len(signatureTable(program)) > 0 }

// signatureTable returns the attribute certificate table of a PE file, or nil.
func signatureTable(program io.ReaderAt) []byte {
	f, err := pe.NewFile(program)
	if err != nil {
		return nil
	}
	header, ok := f.OptionalHeader.(*pe.OptionalHeader64)
	if !ok {
		return nil
	}
	entry := header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY]
	if entry.Size > maxTable {
		return nil
	}
	table := make([]byte, entry.Size)
	if n, _ := program.ReadAt(table, int64(entry.VirtualAddress)); n < len(table) { // this address is an offset in the file
		return nil
	}
	return table
}

// typeX509 is EFI_CERT_X509_GUID.
const typeX509 = "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"

// signatureList is the start of an EFI_SIGNATURE_LIST. A further header and the entries follow.
type signatureList struct {
	Type                        [16]byte
	Size, HeaderSize, EntrySize uint32
}

// OfDatabase returns the names of the certificates in the value of the UEFI variable db. The result is nil if a part cannot be read.
func OfDatabase(db []byte) (names []string) {
	const ownerSize = 16 // each entry starts with a GUID
	for len(db) > 0 {
		var list signatureList
		start, err := binary.Decode(db, binary.LittleEndian, &list)
		start += int(list.HeaderSize)
		end := int(list.Size)
		if err != nil || start > end || end > len(db) || list.EntrySize < ownerSize {
			return nil
		}
		entries := db[start:end]
		db = db[end:]
		if string(list.Type[:]) != typeX509 {
			continue
		}
		for entry := range slices.Chunk(entries, int(list.EntrySize)) {
			var c certificate
			if _, err := asn1.Unmarshal(entry[min(ownerSize, len(entry)):], &c); err != nil {
				return nil
			}
			names = append(names, nameOf(c.Body.Subject))
		}
	}
	return Limited(names)
}

func nameOf(parts pkix.RDNSequence) string {
	var name pkix.Name
	name.FillFromRDNSequence(&parts)
	return cmp.Or(name.CommonName, name.String())
}

// Limited returns the names as a sorted set of short, printable texts, or nil for more than MaxNames.
func Limited(names []string) (set []string) {
	for _, name := range names {
		name = strings.ToValidUTF8(name[:min(len(name), maxName)], "")
		parts := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
		set = append(set, strings.Join(parts, ""))
	}
	slices.Sort(set)
	set = slices.Compact(set)
	if len(set) > MaxNames {
		return nil
	}
	return set
}
