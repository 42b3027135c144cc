package luna12

import (
	"bytes"
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// Format of a mongodump archive (mongo-tools, common/archive/spec.md):
// 1. A magic number.
// 2. A block with a header and a document for each collection.
// 3. Blocks with a header, documents and a terminator. The header contains the name of the collection. Blocks of
// different collections can alternate.
// 4. The last block of a collection has EOF in the header, and the CRC-64 of the collection's documents.

// terminator ends a block. It is not a valid length of a document.
const terminator = 0xffffffff

var archiveMagic = []byte{0x6d, 0xe2, 0x99, 0x81} // 0x8199e26d, little endian

// stream is the state of a collection in an archive.
type stream struct {
	sum   hash.Hash64
	ended bool
}

// blockHeader is the header of a block, and also the description of a collection in the first block.
type blockHeader struct {
	Database   string `bson:"db"`
	Collection string `bson:"collection"`
	Type       string `bson:"type"`
	EOF        bool   `bson:"EOF"`
	CRC        int64  `bson:"CRC"`
}

// archive reads a mongodump archive.
func (b *builder) archive(r io.Reader) error {
	magic := make([]byte, len(archiveMagic))
	if _, err := io.ReadFull(r, magic); err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if !bytes.Equal(magic, archiveMagic) {
		return errors.New("this is not a mongodump archive: give an archive, or a directory with all collections")
	}
	streams := map[string]*stream{} // of Luna's database, by collection
	err := eachInBlock(r, func(doc bson.Raw) error {
		var c blockHeader // empty for the first document, which describes the archive
		if err := bson.Unmarshal(doc, &c); err != nil {
			return err
		}
		if c.Database == database {
			streams[c.Collection] = &stream{sum: crc64.New(crc64.MakeTable(crc64.ECMA)), ended: c.Type == "view"}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("the archive's list of collections: %w", err)
	}
	var d documents
	for {
		header, err := d.next(r)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("the archive: %w", err)
		}
		var h blockHeader
		if err := bson.Unmarshal(header, &h); err != nil {
			return fmt.Errorf("the archive: the header of a block: %w", err)
		}
		if err := b.block(r, h, streams); err != nil {
			return fmt.Errorf("the archive: collection %s: %w", h.Collection, err)
		}
	}
	for name, s := range streams {
		if !s.ended {
			return fmt.Errorf("the archive: collection %s has no end: %w", name, io.ErrUnexpectedEOF)
		}
	}
	return nil
}

// block reads the documents of a block. Documents of other databases are skipped.
func (b *builder) block(r io.Reader, h blockHeader, streams map[string]*stream) error {
	if h.Database != database {
		return eachInBlock(r, func(bson.Raw) error { return nil })
	}
	s := streams[h.Collection]
	if s == nil {
		return errors.New("it is not in the archive's list of collections")
	}
	b.seen[h.Collection] = true
	err := eachInBlock(r, func(doc bson.Raw) error {
		s.sum.Write(doc)
		return b.add(h.Collection, doc)
	})
	if err != nil || !h.EOF {
		return err
	}
	s.ended = true
	if want := uint64(h.CRC); s.sum.Sum64() != want {
		return fmt.Errorf("its checksum is %016x and should be %016x: the archive is damaged, copy or dump it again", s.sum.Sum64(), want)
	}
	return nil
}

// eachInBlock calls f for each document up to the terminator.
func eachInBlock(r io.Reader, f func(doc bson.Raw) error) error {
	var d documents
	for n := 1; ; n++ {
		doc, err := d.next(r)
		switch {
		case errors.Is(err, io.EOF):
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		case doc == nil:
			return nil
		}
		if err := f(doc); err != nil {
			return fmt.Errorf("document %d of a block: %w", n, err)
		}
	}
}
