package luna12

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/golden"
	"github.com/clustervision/luna/inventory"
)

// TestConvertGoldens compares the documents and the reports of the stores with the golden files.
func TestConvertGoldens(t *testing.T) {
	for name := range stores {
		t.Run(name, func(t *testing.T) {
			doc, report := Convert(mustRead(t, filepath.Join(storeDir(t, name), "dump")))
			if err := doc.Validate(); err != nil {
				t.Errorf("the document is invalid: %v", err)
			}
			golden.Check(t, filepath.Join("testdata", name, "report.txt"), report.String())
			b, err := json.MarshalIndent(doc, "", "  ")
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, filepath.Join("testdata", name, "document.json"), string(b)+"\n")
		})
	}
}

// TestConvertIsDeterministic checks that the order of maps has no effect.
func TestConvertIsDeterministic(t *testing.T) {
	db := mustRead(t, filepath.Join(storeDir(t, "dirty"), "dump"))
	doc, report := Convert(db)
	for range 20 {
		again, r := Convert(db)
		if !cmp.Equal(doc, again, cmp.Comparer(func(a, b inventory.Document) bool { return asText(t, a) == asText(t, b) })) || !slices.Equal(report, r) {
			t.Fatal("the same database has different results")
		}
	}
}

func asText(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
