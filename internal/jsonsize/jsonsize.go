// Package jsonsize counts the values of JSON without decoding them.
package jsonsize

import (
	"bytes"
	"encoding/json/jsontext"
)

// Size describes the structure of JSON.
type Size struct {
	// Values are the members of objects and the elements of lists. An empty object or list counts like one with a value.
	Values int
	// SecondLevel is the number of those values that have two objects or lists around them.
	SecondLevel int
	Depth       int
}

// Of measures a sequence of JSON values up to its first syntax error. Like encoding/json, it accepts repeated keys and invalid UTF-8.
func Of(b []byte) (s Size) {
	dec := jsontext.NewDecoder(bytes.NewBuffer(b), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		depth := dec.StackDepth()
		s.Depth = max(s.Depth, depth)
		container, tokensBefore := dec.StackIndex(depth)
		token, err := dec.ReadToken()
		if err != nil {
			return s
		}
		isEnd := token.Kind() == '}' || token.Kind() == ']'
		followsName := container == '{' && tokensBefore%2 == 1
		if depth == 0 || followsName || isEnd && tokensBefore > 0 {
			continue
		}
		s.Values++
		if depth == 2 {
			s.SecondLevel++
		}
	}
}
