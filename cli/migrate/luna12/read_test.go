package luna12

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/clustervision/luna/internal/golden"
)

// stores are the databases of testdata.
var stores = map[string]func() *store{"clean": cleanStore, "dirty": dirtyStore}

// forms are the paths of a store in its directory, by format.
var forms = map[string]string{
	"dump":             "dump",
	"collections":      "dump/luna",
	"archive":          "luna.archive",
	"export":           "export",
	"canonical export": "export2",
}

func (s *store) writeAll(t *testing.T, dir string) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil { // golden files are written later
		t.Fatal(err)
	}
	s.writeDump(t, filepath.Join(dir, "dump"))
	write(t, filepath.Join(dir, "luna.archive"), s.archiveBytes(t))
	s.writeExport(t, filepath.Join(dir, "export"), false)
	s.writeExport(t, filepath.Join(dir, "export2"), true)
}

var writeStores sync.Once

// storeDir returns the directory of a store. With -update, it writes the stores first.
func storeDir(t *testing.T, name string) string {
	t.Helper()
	if *golden.Update {
		writeStores.Do(func() {
			for name, store := range stores {
				store().writeAll(t, filepath.Join("testdata", name))
			}
		})
	}
	return filepath.Join("testdata", name)
}

func mustRead(t *testing.T, path string) *Database {
	t.Helper()
	db, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// asJSON returns a database as text.
func asJSON(t *testing.T, db *Database) string {
	t.Helper()
	b, err := json.MarshalIndent(db, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestEveryFormReadsTheSame compares the results for the formats of a database.
func TestEveryFormReadsTheSame(t *testing.T) {
	for name := range stores {
		dir := storeDir(t, name)
		dump := mustRead(t, filepath.Join(dir, "dump"))
		for form, path := range forms {
			t.Run(name+"/"+form, func(t *testing.T) {
				want := asJSON(t, dump)
				path := filepath.Join(dir, path)
				if diff := cmp.Diff(want, asJSON(t, mustRead(t, path))); diff != "" {
					t.Errorf("the result differs from that of the dump (-dump +this):\n%s", diff)
				}
				zipped := filepath.Join(t.TempDir(), "zipped")
				compress(t, path, zipped)
				if diff := cmp.Diff(want, asJSON(t, mustRead(t, zipped))); diff != "" {
					t.Errorf("the result of the compressed files differs (-dump +this):\n%s", diff)
				}
			})
		}
	}
}

// compress writes a compressed copy of a file or directory.
func compress(t *testing.T, from, to string) {
	t.Helper()
	info, err := os.Stat(from)
	if err != nil {
		t.Fatal(err)
	}
	if !info.IsDir() {
		b, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		write(t, to, zip(t, b))
		return
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		target := filepath.Join(to, e.Name())
		if !e.IsDir() {
			target += ".gz"
		}
		compress(t, filepath.Join(from, e.Name()), target)
	}
}

func zip(t *testing.T, b []byte) []byte {
	t.Helper()
	var z bytes.Buffer
	w := gzip.NewWriter(&z)
	if _, err := w.Write(b); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return z.Bytes()
}

// TestStoresAreCurrent checks that testdata contains the current stores.
func TestStoresAreCurrent(t *testing.T) {
	for name, store := range stores {
		dir := t.TempDir()
		store().writeAll(t, dir)
		err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			rel, err := filepath.Rel(dir, path)
			if err != nil {
				return err
			}
			want, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			if got, err := os.ReadFile(filepath.Join("testdata", name, rel)); err != nil || !bytes.Equal(got, want) {
				t.Errorf("testdata/%s/%s is not current (%v): run go test -update", name, rel, err)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadValues(t *testing.T) {
	db := mustRead(t, "testdata/clean/luna.archive")
	if v := db.Cluster.DBVersion; v == nil || *v != 1.2 {
		t.Errorf("db_version is %v", v)
	}
	if got := db.Cluster.FrontendPort.Or(0); got != 7050 {
		t.Errorf("frontend_port, which is a string in the database, is %d", got)
	}
	if db.Cluster.Comment.Set || !db.BMCSetups[0].Comment.Set {
		t.Error("unset and empty comments are not distinguished")
	}
	var v6 Network
	for _, n := range db.Networks {
		if n.Name.Value == "cluster6" {
			v6 = n
		}
	}
	if got := v6.NSIP.String(); got != "18446744073709551614" {
		t.Errorf("ns_ip of the IPv6 network is %s", got)
	}
	if len(db.Nodes) != 20 || len(db.MACs) != 15 || len(db.Groups) != 2 {
		t.Errorf("%d nodes, %d MACs, %d groups", len(db.Nodes), len(db.MACs), len(db.Groups))
	}
	last := db.Nodes[19]
	if last.Name.Value != "node016" || !last.LocalBoot.On || !last.SetupBMC.Set || last.SetupBMC.On || !last.Service.On || !last.Linked {
		t.Errorf("the last node is %+v", last)
	}
	boot := last.Interfaces[key("compute", "BOOTIF")]
	if boot.V4.String() != "16" || boot.V6.String() != "16" || last.Switch.Collection != "switch" {
		t.Errorf("the last node's addresses are %+v on switch %+v", boot, last.Switch)
	}
}

// TestReadRefuses checks the errors for files that cannot be read.
func TestReadRefuses(t *testing.T) {
	archive := cleanStore().archiveBytes(t)
	clusterOf := func(version any) []byte {
		s := newStore()
		s.cluster()
		s.set("cluster", "db_version", version)
		return s.archiveBytes(t)
	}
	flipped := bytes.Replace(archive, []byte("node007"), []byte("node077"), 1)
	for _, c := range []struct {
		name  string
		files map[string][]byte // by the path after the argument of Read
		want  string
	}{
		{"empty file", map[string][]byte{"": nil}, "this is not a mongodump archive"},
		{"a PDF", map[string][]byte{"": []byte("%PDF-1.7\n%\xe2\xe3\xcf\xd3\n1 0 obj\n")}, "this is not a mongodump archive"},
		{"a text", map[string][]byte{"": []byte("hello\n")}, "this is not a mongodump archive"},
		{"zeros", map[string][]byte{"": make([]byte, 100)}, "this is not a mongodump archive"},
		{"one collection", map[string][]byte{"": marshal(t, bson.D{{Key: "name", Value: "x"}})}, "or a directory with all collections"},
		{"magic alone", map[string][]byte{"": archive[:4]}, "list of collections"},
		{"cut in the list", map[string][]byte{"": archive[:300]}, "cut short"},
		{"cut in a block", map[string][]byte{"": archive[:len(archive)/2]}, "cut short"},
		{"cut between blocks", map[string][]byte{"": archive[:len(archive)-70]}, "cut short"},
		{"a bit flipped", map[string][]byte{"": flipped}, "checksum"},
		{"zip cut short", map[string][]byte{"": zip(t, archive)[:1000]}, "cut short"},
		{"archive of other things", map[string][]byte{"": newStore().archiveBytes(t)}, "no cluster 'general'"},
		{"newer", map[string][]byte{"": clusterOf(1.3)}, "version is 1.3"},
		{"older", map[string][]byte{"": clusterOf(int32(1))}, "version is 1,"},
		{"Luna 1.1", map[string][]byte{"": clusterOf(nil)}, "upgrade the database to 1.2 with Luna 1.2 first"},
		{"directory of other things", map[string][]byte{"/a.txt": []byte("x")}, "no cluster 'general'"},
		{"no cluster in it", map[string][]byte{"/cluster.bson": nil}, "no cluster 'general'"},
		{"not BSON", map[string][]byte{"/cluster.bson": []byte("\x00\x00\x00\x00hello")}, "cluster.bson: document 1: it is not BSON"},
		{"BSON cut", map[string][]byte{"/cluster.bson": []byte("\xff\x00\x00\x00hello")}, "cut short"},
		{"twice", map[string][]byte{"/cluster.bson": nil, "/cluster.json": nil}, "another file contains the collection cluster too"},
		{"another database", map[string][]byte{"/a/cluster.bson": nil}, "no cluster 'general'"},
		{"JSON cut", map[string][]byte{"/cluster.json": []byte(`{"name":"general","nodeprefix":"no`)}, "cut short"},
		{"list cut", map[string][]byte{"/cluster.json": []byte(`[{"name":"general","nodeprefix":"no"},`)}, "cut short"},
		{"list cut at its beginning", map[string][]byte{"/cluster.json": []byte("[\n")}, "cut short"},
		{"list cut in a document", map[string][]byte{"/cluster.json": []byte(`[{"name":"gen`)}, "cut short"},
		{"list without its end", map[string][]byte{"/cluster.json": []byte(`[{"name":"general"}` + "\r\n")}, "cut short"},
		{"list with a wrong end", map[string][]byte{"/cluster.json": []byte(`[{"name":"general"}}`)}, "not JSON: invalid character"},
		{"JSON of numbers", map[string][]byte{"/cluster.json": []byte(`[1,2]`)}, "not a JSON object"},
		{"one export", map[string][]byte{"": []byte(`{"name":"general"}`)}, "or a directory with all collections"},
		{"JSON with a bad id", map[string][]byte{"/cluster.json": []byte(`{"_id":{"$oid":"x"},"name":"general","nodeprefix":"n"}`)}, "not extended JSON"},
		{"a date for a text", map[string][]byte{"/cluster.json": []byte(`{"name":"general","nodeprefix":{"$date":"2018-04-23T15:00:00Z"}}`)}, "a UTC datetime stands where a text should"},
		{"half a node", map[string][]byte{"/cluster.bson": nil, "/node.json": []byte(`{"name":"node001","localboot":0.5}`)}, "'node001': error decoding key localboot"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "dump")
			for name, b := range c.files {
				write(t, path+name, b)
			}
			_, err := Read(path)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q in it", err, c.want)
			}
			if err != nil && !strings.HasPrefix(err.Error(), "read the Luna 1.2 database in "+path) {
				t.Errorf("the error has no path: %v", err)
			}
		})
	}
	if _, err := Read("/nonexistent/dump"); err == nil || !strings.HasSuffix(err.Error(), "no such file or directory") {
		t.Errorf("missing path: %v", err)
	}
}

// FuzzRead checks that each archive, and each export of the nodes, causes an error or gives a valid document.
func FuzzRead(f *testing.F) {
	for _, path := range []string{"testdata/clean/luna.archive", "testdata/clean/export/node.json", "testdata/clean/export2/node.json"} {
		b, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
		f.Add(b[:len(b)/2])
	}
	negative, err := bson.Marshal(bson.D{{Key: "db", Value: "luna"}, {Key: "collection", Value: "cluster"}})
	if err != nil {
		f.Fatal(err)
	}
	negative = bytes.Replace(negative, []byte("\x05\x00\x00\x00luna"), []byte("\xf2\xff\xff\xffluna"), 1)
	f.Add(append(archiveMagic[:4:4], negative...)) // a string with the length -14
	f.Add([]byte("%PDF-1.7\n"))
	cluster, err := bson.Marshal(newStoreWithCluster().docs["cluster"][0])
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		made := newBuilder()
		read := made.archive
		if !bytes.HasPrefix(b, archiveMagic) {
			read = func(r io.Reader) error { return errors.Join(made.add("cluster", cluster), made.export(r, "node")) }
		}
		if made.unpacked(bytes.NewReader(b), read) != nil {
			return
		}
		db, err := made.finish()
		if err != nil {
			return
		}
		if doc, report := Convert(db); doc.Validate() != nil {
			t.Errorf("the document is invalid: %v\n%s", doc.Validate(), report)
		}
	})
}

func newStoreWithCluster() *store {
	s := newStore()
	s.cluster()
	return s
}

// gzipped returns many copies of a text, compressed.
func gzipped(t *testing.T, text []byte, times int) []byte {
	t.Helper()
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if _, err := z.Write(text); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return bytes.Repeat(out.Bytes(), times) // gzip joins the streams of a file
}

// TestReadIsBounded checks the limits for files that would need too much memory or time.
func TestReadIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it unpacks 128 MB")
	}
	for _, c := range []struct {
		name string
		file func() []byte
		want string
	}{
		{"one long text", func() []byte {
			return append(gzipped(t, []byte(`{"nodeprefix":"`), 1), gzipped(t, bytes.Repeat([]byte("x"), 1<<20), 130)...)
		}, "more than 128 MB"},
		{"many nodes", func() []byte { return gzipped(t, bytes.Repeat([]byte(`{"localboot":true}`), 1000), 300) }, "more than 250000 objects"},
		{"blanks", func() []byte {
			return append(gzipped(t, []byte("["), 1), gzipped(t, bytes.Repeat([]byte(" "), 1<<20), 130)...)
		}, "more than 128 MB"},
	} {
		path := t.TempDir()
		write(t, filepath.Join(path, "cluster.bson"), nil)
		write(t, filepath.Join(path, "node.json"), c.file())
		if _, err := Read(path); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q in it", c.name, err, c.want)
		}
	}
}

// TestDamagedLengths checks that a wrong length in a document or in a nested document is an error. The library would
// loop for ever.
func TestDamagedLengths(t *testing.T) {
	inner := marshal(t, bson.D{{Key: "name", Value: "eth0"}})
	for name, depth := range map[string]int{"at the top": 0, "inside": 1, "deep inside": 3} {
		doc := bson.Raw(inner)
		for range depth {
			doc = marshal(t, bson.D{{Key: "interfaces", Value: doc}})
		}
		if err := validate(doc, 0); err != nil {
			t.Errorf("a good document %s: %v", name, err)
		}
		doc = bytes.Replace(doc, []byte("\x05\x00\x00\x00eth0"), []byte("\xf2\xff\xff\xffeth0"), 1)
		if err := validate(doc, 0); err == nil {
			t.Errorf("a negative length %s is accepted", name)
		}
	}
	deep := bson.Raw(inner)
	for range maxDepth + 1 {
		deep = marshal(t, bson.D{{Key: "a", Value: deep}})
	}
	if err := validate(deep, 0); err == nil || !strings.Contains(err.Error(), "more than 32 deep") {
		t.Errorf("a document in %d others: %v", maxDepth+1, err)
	}
}
