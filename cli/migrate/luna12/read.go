package luna12

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// database is the name of the database of Luna 1.2 in MongoDB.
const database = "luna"

// version is the db_version of Luna 1.2.
const version = 1.2

// maxDocument is the maximum size of a document in MongoDB, in bytes, with a reserve for additions by its tools.
const maxDocument = 16<<20 + 16<<10

// Limits for a dump. They prevent that a damaged or malicious file uses up the memory, because a small gzip file can
// contain any amount of data. A cluster of 10,000 nodes has 25,000 objects of a few hundred bytes.
const (
	maxUnpacked = 128 << 20 // bytes, of all files together
	maxObjects  = 250_000
)

// temporary contains the collections of Luna 1.2 that are not imported: the tables of switches, and the peers of
// torrents.
var temporary = map[string]bool{"switch_mac": true, "tracker": true}

// Read reads the database of a Luna 1.2 head: a mongodump archive, a mongodump directory (luna/ or its parent), or a
// directory of mongoexport files. The files can be compressed with gzip. Read detects the format from the content.
func Read(path string) (*Database, error) {
	db, err := read(path)
	if err != nil {
		return nil, fmt.Errorf("read the Luna 1.2 database in %s: %w", path, err)
	}
	return db, nil
}

func read(path string) (*Database, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, reason(err)
	}
	b := newBuilder()
	if info.IsDir() {
		err = b.directory(path)
	} else {
		err = b.open(path, b.archive)
	}
	if err != nil {
		return nil, err
	}
	return b.finish()
}

// reason returns an error of the file system without the path, because Read adds the path.
func reason(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}

// directory reads a directory with a file for each collection, or with a subdirectory "luna" that contains the files.
func (b *builder) directory(dir string) error {
	if info, err := os.Stat(filepath.Join(dir, database)); err == nil && info.IsDir() {
		dir = filepath.Join(dir, database)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return reason(err)
	}
	for _, e := range entries {
		name := strings.TrimSuffix(e.Name(), ".gz")
		ext := filepath.Ext(name)
		read := map[string]func(io.Reader, string) error{".bson": b.documents, ".json": b.export}[ext]
		if e.IsDir() || read == nil || strings.HasSuffix(name, ".metadata.json") || name == "prelude.json" {
			continue
		}
		collection := strings.TrimPrefix(strings.TrimSuffix(name, ext), database+".") // some tools add the name of the database
		if b.seen[collection] {
			return fmt.Errorf("%s: another file contains the collection %s too: remove one", e.Name(), collection)
		}
		b.seen[collection] = true
		if err := b.open(filepath.Join(dir, e.Name()), func(r io.Reader) error { return read(r, collection) }); err != nil {
			return fmt.Errorf("%s: %w", e.Name(), err)
		}
	}
	return nil
}

// open reads a file, and decompresses it if necessary.
func (b *builder) open(path string, read func(io.Reader) error) error {
	f, err := os.Open(path)
	if err != nil {
		return reason(err)
	}
	defer f.Close()
	return b.unpacked(f, read)
}

func (b *builder) unpacked(f io.Reader, read func(io.Reader) error) error {
	r := bufio.NewReaderSize(&limited{f, b}, 1<<16)
	if head, _ := r.Peek(2); !bytes.Equal(head, []byte{0x1f, 0x8b}) {
		return cut(read(r))
	}
	z, err := gzip.NewReader(r)
	if err != nil {
		return fmt.Errorf("unpack: %w", cut(err))
	}
	return cut(read(bufio.NewReaderSize(&limited{z, b}, 1<<16)))
}

// limited is a reader that fails after maxUnpacked bytes of all files.
type limited struct {
	io.Reader
	b *builder
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	if l.b.read += int64(n); l.b.read > maxUnpacked {
		return 0, fmt.Errorf("it holds more than %d MB: make a dump of Luna's database alone with \"mongodump -d luna --archive=FILE\"", maxUnpacked>>20)
	}
	return n, err
}

// cut adds advice to the error for a truncated file.
func cut(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("the file is cut short: copy or dump it again (%w)", err)
	}
	return err
}

// documents reads the documents of a collection from a file of mongodump.
func (b *builder) documents(r io.Reader, collection string) error {
	var d documents
	for n := 1; ; n++ {
		doc, err := d.next(r)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = b.add(collection, doc)
		}
		if err != nil {
			return fmt.Errorf("document %d: %w", n, err)
		}
	}
}

// documents reads BSON documents. The next document overwrites the previous one.
type documents struct{ buf bytes.Buffer }

// next returns the next document. The error is io.EOF at the end. The document is nil at the terminator of an
// archive's block.
func (d *documents) next(r io.Reader) (bson.Raw, error) {
	d.buf.Reset()
	if _, err := io.CopyN(&d.buf, r, 4); err != nil {
		if errors.Is(err, io.EOF) && d.buf.Len() > 0 {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	size := binary.LittleEndian.Uint32(d.buf.Bytes())
	if size == terminator {
		return nil, nil
	}
	if size < 5 || size > maxDocument {
		return nil, fmt.Errorf("it is not BSON: it would be %d bytes long", size)
	}
	if _, err := io.CopyN(&d.buf, r, int64(size)-4); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	doc := bson.Raw(d.buf.Bytes())
	// Check the lengths first: with a damaged document, the library can loop for ever.
	if err := validate(doc, 0); err != nil {
		return nil, fmt.Errorf("it is not BSON: %w", err)
	}
	return doc, nil
}

// maxDepth limits the nesting of documents. Luna 1.2 used 4 levels.
const maxDepth = 32

// validate checks the lengths in a document and in its nested documents.
func validate(doc bson.Raw, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("documents are nested more than %d deep", maxDepth)
	}
	if err := doc.Validate(); err != nil {
		return err
	}
	elements, err := doc.Elements()
	for _, e := range elements {
		if err != nil {
			return err
		}
		if inner, ok := e.Value().DocumentOK(); ok {
			err = validate(inner, depth+1)
		} else if list, ok := e.Value().ArrayOK(); ok {
			err = validate(bson.Raw(list), depth+1)
		}
	}
	return err
}

// builder collects the documents of a database.
type builder struct {
	db       Database
	clusters []Cluster
	seen     map[string]bool // collections in the dump
	read     int64           // bytes, compressed and unpacked
	objects  int
}

func newBuilder() *builder { return &builder{seen: map[string]bool{}} }

// add adds a document. It does not keep the bytes.
func (b *builder) add(collection string, doc bson.Raw) error {
	b.seen[collection] = true
	if known[collection] {
		if b.objects++; b.objects > maxObjects {
			return fmt.Errorf("the database has more than %d objects", maxObjects)
		}
	}
	switch collection {
	case "cluster":
		return decode(doc, &b.clusters)
	case "network":
		return decode(doc, &b.db.Networks)
	case "osimage":
		return decode(doc, &b.db.OSImages)
	case "bmcsetup":
		return decode(doc, &b.db.BMCSetups)
	case "group":
		return decode(doc, &b.db.Groups)
	case "node":
		if err := decode(doc, &b.db.Nodes); err != nil {
			return err
		}
		_, err := doc.LookupErr("_use_", "cluster")
		b.db.Nodes[len(b.db.Nodes)-1].Linked = err == nil
		return nil
	case "switch":
		return decode(doc, &b.db.Switches)
	case "otherdev":
		return decode(doc, &b.db.OtherDevs)
	case "mac":
		return decode(doc, &b.db.MACs)
	}
	if doc == nil {
		return errors.New("the document is empty")
	}
	return nil
}

// decode appends the document to the list.
func decode[T any](doc bson.Raw, to *[]T) error {
	var v T
	if err := bson.Unmarshal(doc, &v); err != nil {
		if name, ok := doc.Lookup("name").StringValueOK(); ok {
			return fmt.Errorf("'%.80s': %w", name, err)
		}
		return err
	}
	*to = append(*to, v)
	return nil
}

// finish returns the database. The error says what is missing.
func (b *builder) finish() (*Database, error) {
	general := slices.IndexFunc(b.clusters, func(c Cluster) bool { return c.Name.Value == "general" })
	if general < 0 {
		return nil, errors.New("it holds no cluster 'general': is it a dump of the database 'luna'? Make one with \"mongodump -d luna\" on the 1.2 head")
	}
	db := &b.db
	db.Cluster = b.clusters[general]
	if v := db.Cluster.DBVersion; v == nil {
		return nil, fmt.Errorf("it has no version, as in Luna 1.1: upgrade the database to %v with Luna 1.2 first", version)
	} else if *v != version {
		return nil, fmt.Errorf("its version is %v, and only %v can be read", *v, version)
	}
	for name := range b.seen {
		if !known[name] && !temporary[name] && !strings.HasPrefix(name, "system.") {
			db.Ignored = append(db.Ignored, name)
		}
	}
	slices.Sort(db.Ignored)
	order(db.Networks)
	order(db.OSImages)
	order(db.BMCSetups)
	order(db.Groups)
	order(db.Nodes)
	order(db.Switches)
	order(db.OtherDevs)
	order(db.MACs)
	return db, nil
}

// known contains the collections that are imported.
var known = map[string]bool{
	"cluster": true, "network": true, "osimage": true, "bmcsetup": true, "group": true,
	"node": true, "switch": true, "otherdev": true, "mac": true,
}

// keyed is an object with a name and an ID.
type keyed interface {
	key() (name string, id bson.ObjectID)
}

func order[T keyed](list []T) {
	slices.SortStableFunc(list, func(x, y T) int {
		a, i := x.key()
		b, j := y.key()
		return cmp.Or(cmp.Compare(a, b), bytes.Compare(i[:], j[:]))
	})
}
