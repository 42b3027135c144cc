package luna12

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// The same field can have different types in a database. For example, a port is a string after "init" and a number
// after "change". An offset can be an int32, an int64, a double (from mongoexport) or a decimal string (for IPv6). An
// unset value can be null or missing. The types in this file accept all of these.
//
// The documents have been validated, so the methods of bson.RawValue do not panic.

func unset(t bson.Type) bool { return t == bson.TypeNull || t == bson.TypeUndefined }

func wrongType(t bson.Type, want string) error {
	return fmt.Errorf("a %s stands where %s should", t, want)
}

// Text is a string. Set distinguishes an empty string from an unset value.
type Text struct {
	Set   bool
	Value string
}

// UnmarshalBSONValue implements bson.ValueUnmarshaler.
func (t *Text) UnmarshalBSONValue(typ byte, data []byte) error {
	v := bson.RawValue{Type: bson.Type(typ), Value: data}
	if unset(v.Type) {
		*t = Text{}
		return nil
	}
	if v.Type == bson.TypeString {
		*t = Text{true, v.StringValue()}
		return nil
	}
	if !v.IsNumber() {
		return wrongType(v.Type, "a text")
	}
	var n Number
	err := n.UnmarshalBSONValue(typ, data)
	*t = Text{true, n.String()}
	return err
}

// Number is an integer of any size. Int is nil if the value is unset.
type Number struct{ Int *big.Int }

// String returns the number in decimal, or "" if it is unset.
func (n Number) String() string {
	if n.Int == nil {
		return ""
	}
	return n.Int.String()
}

// Or returns the number. It returns the default if the number is unset, or too large for a setting.
func (n Number) Or(byDefault int) int {
	if n.Int == nil || n.Int.BitLen() > 31 {
		return byDefault
	}
	return int(n.Int.Int64())
}

// UnmarshalBSONValue implements bson.ValueUnmarshaler.
func (n *Number) UnmarshalBSONValue(typ byte, data []byte) error {
	n.Int = nil
	switch v := (bson.RawValue{Type: bson.Type(typ), Value: data}); v.Type {
	case bson.TypeNull, bson.TypeUndefined:
	case bson.TypeInt32, bson.TypeInt64:
		n.Int = big.NewInt(v.AsInt64())
	case bson.TypeDouble:
		f := v.Double()
		if f != math.Trunc(f) || math.Abs(f) > 1<<53 {
			return fmt.Errorf("%v is not a whole number", f)
		}
		n.Int = big.NewInt(int64(f))
	case bson.TypeString:
		s := v.StringValue()
		if s == "" {
			return nil
		}
		i, ok := new(big.Int), false
		if len(s) <= 40 { // an IPv6 address has up to 39 digits
			i, ok = i.SetString(s, 10)
		}
		if !ok {
			return fmt.Errorf("%.50q is not a whole number", s)
		}
		n.Int = i
	default:
		return wrongType(v.Type, "a number")
	}
	return nil
}

// Flag is a boolean value that can be unset.
type Flag struct{ Set, On bool }

// Or returns the flag, or the default if the flag is unset.
func (f Flag) Or(byDefault bool) bool {
	if !f.Set {
		return byDefault
	}
	return f.On
}

// UnmarshalBSONValue implements bson.ValueUnmarshaler.
func (f *Flag) UnmarshalBSONValue(typ byte, data []byte) (err error) {
	v := bson.RawValue{Type: bson.Type(typ), Value: data}
	*f = Flag{Set: !unset(v.Type)}
	switch {
	case !f.Set:
	case v.Type == bson.TypeBoolean:
		f.On = v.Boolean()
	case v.Type == bson.TypeString:
		s := v.StringValue()
		if f.On = s == "y" || s == "yes"; !f.On && s != "n" && s != "no" {
			if f.On, err = strconv.ParseBool(s); err != nil {
				return fmt.Errorf("%.50q is neither yes nor no", s)
			}
		}
	case v.IsNumber():
		var n Number
		if err := n.UnmarshalBSONValue(typ, data); err != nil {
			return err
		}
		f.On = n.Int.Sign() != 0
	default:
		return wrongType(v.Type, "yes or no")
	}
	return nil
}

// Ref is a reference to an object. Luna 1.2 stored references as DBRef. Only the cluster's dhcp_net is an ID in hex.
// The zero Ref is no reference.
type Ref struct {
	Collection string // "" if only the ID was stored
	ID         bson.ObjectID
}

// UnmarshalBSONValue implements bson.ValueUnmarshaler.
func (r *Ref) UnmarshalBSONValue(typ byte, data []byte) (err error) {
	*r = Ref{}
	switch v := (bson.RawValue{Type: bson.Type(typ), Value: data}); v.Type {
	case bson.TypeNull, bson.TypeUndefined:
	case bson.TypeObjectID:
		r.ID = v.ObjectID()
	case bson.TypeString:
		if s := v.StringValue(); s != "" {
			r.ID, err = objectID(s)
		}
	case bson.TypeEmbeddedDocument:
		var ref struct {
			Collection string        `bson:"$ref"`
			ID         bson.ObjectID `bson:"$id"`
		}
		if err := bson.Unmarshal(data, &ref); err != nil {
			return err
		}
		if ref.ID.IsZero() {
			return errors.New("the reference has no $id")
		}
		*r = Ref(ref)
	default:
		return wrongType(v.Type, "a reference")
	}
	return err
}

func objectID(s string) (id bson.ObjectID, err error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("%.50q is not an object ID", s)
	}
	return bson.ObjectID(b), nil
}
