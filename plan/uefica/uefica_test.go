package uefica

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
)

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// damage calls read after each change of one byte. read must not panic.
func damage(data []byte, read func()) {
	for i, old := range data {
		for _, b := range []byte{0, 0xff} {
			data[i] = b
			read()
		}
		data[i] = old
	}
}

func TestOfProgram(t *testing.T) {
	program := []byte(imagetest.SignedProgram(t, "old", "newer"))
	file := bytes.NewReader(program)
	issuers, chains := OfProgram(file)
	expect(t, issuers, "newer", "old")
	expect(t, chains, "newer", "newer signer", "old", "old signer")

	for _, other := range []string{"", imagetest.SignedProgram(t), string(program[:len(program)-100])} {
		_, chains = OfProgram(strings.NewReader(other))
		expect(t, chains)
	}
	table := program[len(program)-len(signatureTable(file)):]
	damage(table, func() { OfProgram(file) })
}

func TestOfDatabase(t *testing.T) {
	store, err := os.ReadFile("/usr/share/OVMF/OVMF_VARS_4M.ms.fd")
	if err != nil {
		t.Skip("the test needs the package ovmf")
	}
	// The store has the size of the value, the GUID of the vendor, the name and the value.
	const name = "d\x00b\x00\x00\x00"
	at := bytes.LastIndex(store, []byte(name+typeX509))
	size := binary.LittleEndian.Uint32(store[at-20:])
	db := store[at+len(name):][:size]
	names := OfDatabase(db)
	if !slices.Contains(names, "Microsoft Corporation UEFI CA 2011") || !slices.Contains(names, "Microsoft Windows Production PCA 2011") {
		t.Errorf("got %q, want both CAs of 2011", names)
	}

	hashes, err := binary.Append(nil, binary.LittleEndian, signatureList{Size: 28 + 48, EntrySize: 48})
	imagetest.Must(t, err)
	expect(t, OfDatabase(slices.Concat(hashes, make([]byte, 48), db)), names...)
	expect(t, OfDatabase(db[:size-1])) // with a part of the names, a CA would seem to be missing
	damage(db, func() { OfDatabase(db) })
}

func TestLimited(t *testing.T) {
	long := strings.Repeat("c", maxName-1)
	expect(t, Limited([]string{"b\x1b\n", "a", "b", long + "ä"}), "a", "b", long)
	var many []string
	for i := range MaxNames + 1 {
		many = append(many, fmt.Sprint(i))
	}
	expect(t, Limited(many))
}
