package templates

import (
	"crypto/sha256"
	"encoding/json"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// sum is a SHA-256.
type sum = [sha256.Size]byte

func sumOf(text []byte) func() sum {
	return sync.OnceValue(func() sum { return sha256.Sum256(text) })
}

func sumJSON(v any) sum {
	text, _ := json.Marshal(v) //nolint:errchkjson // the parts of a plan have a JSON form
	return sha256.Sum256(text)
}

func (r *Renderer) sumAccounts() sum { return sumJSON(r.accounts()) }

// WithoutNodes returns a Renderer whose templates see empty lists of nodes, and empty texts for missing variables. So its digests do
// not depend on other nodes. They also cover the text of each template, because a loop over no nodes shows nothing of it.
func WithoutNodes(inv *inventory.Inventory) *Renderer {
	r := New(inv)
	r.missingKey = "zero"
	r.site.hidesNodes = true
	return r
}

// Digest returns a hash of the [Renderer.Setup] of a node. It hashes the parts that many nodes share only once.
func (r *Renderer) Digest(n *inventory.Node) []byte {
	h := sha256.New()
	add := func(s sum) { h.Write(s[:]) }
	add(r.accountsSum())
	node := sync.OnceValue(func() *Node { return r.site.node(n) })
	for _, f := range FilesOf(r.inv, n) {
		s := r.source(f)
		add(s.fileSum())
		if !f.Template || r.site.hidesNodes {
			add(s.sum())
		}
		if !f.Template {
			continue
		}
		results, err := s.results(node(), r.limit)
		if err != nil {
			continue
		}
		for _, part := range results {
			add(part.sum())
		}
	}
	return h.Sum(nil)
}
