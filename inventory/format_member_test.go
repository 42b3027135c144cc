package inventory

import "testing"

func TestCutMember(t *testing.T) {
	for members, want := range map[string][3]string{
		`1`:                           {"", "1", ""},
		`"a:b","c"`:                   {"", `"a:b"`, `"c"`},
		`"k":{"a":[1,2],"b":3},"l":4`: {`"k":`, `{"a":[1,2],"b":3}`, `"l":4`},
		`"n1:/a,\"b":"}],\\","l":4`:   {`"n1:/a,\"b":`, `"}],\\"`, `"l":4`},
		`{"a":"{["},{}`:               {"", `{"a":"{["}`, `{}`},
	} {
		key, value, rest := cutMember([]byte(members))
		if got := [3]string{string(key), string(value), string(rest)}; got != want {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}
