package inventory

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzMembersOf compares membersOf with the standard library. A difference would change the result of logged commands.
func FuzzMembersOf(f *testing.F) {
	for _, text := range []string{
		``, ` `, `null`, `{}`, " {\r\n\t} ", `[]`, `"{}"`, `7`, `{"a"}`, `{"a":1,}`, `{"a":1}}`, `{"a":1} x`, `{"":""}`,
		` { "b" : 1 , "a" : [ 1 , { "c" : "}" } ] } `, `{"a":1,"b":2,"a":3}`, `{"a":1,"\u0061":null}`, `{"a:\",":"\\","é":{"x":{}}}`,
		"{\"\xff\":1,\"\xfe\":2}", `{"\ud800":true}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var fields map[string]json.RawMessage
		wantErr := json.Unmarshal(b, &fields)
		var want []member
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			want = append(want, member{key, fields[key]})
		}
		got, err := membersOf(b, nil)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: got %v, want %v", b, err, wantErr)
		}
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(member{})); diff != "" {
			t.Errorf("%q:\n%s", b, diff)
		}
	})
}

func TestElements(t *testing.T) {
	for text, want := range map[string][]string{
		`[]`:                            nil,
		`["a:b","c"]`:                   {"", `"a:b"`, "", `"c"`},
		`[{"a":"{["},{}]`:               {"", `{"a":"{["}`, "", `{}`},
		`{"k":{"a":[1,2],"b":3},"l":4}`: {`"k"`, `{"a":[1,2],"b":3}`, `"l"`, `4`},
		`{"n1:/a,\"b":"}],\\","l":4}`:   {`"n1:/a,\"b"`, `"}],\\"`, `"l"`, `4`},
	} {
		var got []string
		for name, value := range elements([]byte(text)) {
			got = append(got, string(name), string(value))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
