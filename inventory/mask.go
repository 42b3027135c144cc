package inventory

import (
	"reflect"
	"slices"
	"strings"
)

// Masked replaces a secret in the output. In a document, Masked keeps the secret of the object.
const Masked = "********"

// maskedOther replaces a secret after its change.
const maskedOther = Masked + " (another)"

// canBeSecret reports whether the field is a secret in some objects.
func (f Field) canBeSecret() bool { return f.Secret || f.Name == "content" }

// isSecretIn reports whether the field is a secret in an object. The content of a file is a secret if the file says so.
func (f Field) isSecretIn(object reflect.Value) bool {
	return f.Secret || f.canBeSecret() && object.FieldByName("Secret").Bool()
}

// Mask replaces every secret by Masked: passwords, SNMP communities and the contents of secret files.
func (d *Document) Mask() {
	for _, s := range d.sections() {
		s.mask()
	}
}

func (o Objects[T]) mask() {
	if !slices.ContainsFunc(fieldsOf(reflect.TypeFor[T]()).fields, Field.canBeSecret) {
		return
	}
	for name, p := range o {
		o[name] = p.masked(nil, false).(Patch[T])
	}
}

// masked returns the patch with masked secrets. other is the same object on the other side of a change, or nil. A field is
// masked if it is a secret on one side. After the change, the text of a masked secret shows whether the secret differs.
func (p Patch[T]) masked(other any, after bool) any {
	was, changed := other.(Patch[T])
	value, old := reflect.ValueOf(&p.Value).Elem(), reflect.ValueOf(was.Value)
	for i, f := range p.table().fields {
		if !f.isSecretIn(value) && !f.isSecretIn(old) || p.given&(1<<i) == 0 {
			continue
		}
		switch secret := value.FieldByIndex(f.index); {
		case secret.String() == "":
		case changed && after && old.FieldByIndex(f.index).String() != secret.String():
			secret.SetString(maskedOther)
		default:
			secret.SetString(Masked)
		}
	}
	return p
}

// MaskChange masks the secrets of an object before and after a change.
func MaskChange(was, is any) (any, any) {
	if e, ok := was.(extended); ok {
		e.object, is = MaskChange(e.object, is)
		return e, is
	}
	if e, ok := is.(extended); ok {
		was, e.object = MaskChange(was, e.object)
		return was, e
	}
	mask := func(doc, other any, after bool) any {
		if p, ok := doc.(interface{ masked(any, bool) any }); ok {
			return p.masked(other, after)
		}
		return doc
	}
	return mask(was, is, false), mask(is, was, true)
}

// MaskContents is like MaskChange, but masks the content of a file that is not secret, too.
func MaskContents(was, is any) (any, any) {
	before, existed := was.(Patch[FileSettings])
	after, exists := is.(Patch[FileSettings])
	text := Masked
	if existed && before.Value.Content != after.Value.Content {
		text = maskedOther
	}
	if before.Value.Content, after.Value.Content = Masked, text; existed {
		was = before
	}
	if exists {
		is = after
	}
	return was, is
}

// Hide masks the secrets of an object. Hide also masks scripts, because scripts often contain passwords. o points
// to a struct with fields of documents.
func Hide(o any) {
	v := reflect.ValueOf(o).Elem()
	for _, f := range fieldsOf(v.Type()).fields {
		isPrivateScript := strings.HasSuffix(f.Name, "script") && f.Name != "script" // anybody can download that of a netboot entry
		if !f.isSecretIn(v) && !isPrivateScript {
			continue
		}
		switch secret := v.FieldByIndex(f.index); s := secret.Interface().(type) {
		case string:
			if s != "" {
				secret.SetString(Masked)
			}
		case *string:
			if s != nil && *s != "" {
				secret.Set(reflect.ValueOf(new(Masked)))
			}
		}
	}
}

// DropMasked removes masked secrets from a patch, so the object keeps the secrets. For a new object, DropMasked
// returns an error that names the field.
func DropMasked[T any](p Patch[T], exists bool, name string) (Patch[T], error) {
	value := reflect.ValueOf(p.Value)
	for i, f := range p.table().fields {
		if !f.canBeSecret() || p.given&(1<<i) == 0 {
			continue
		}
		text := value.FieldByIndex(f.index).String()
		if !strings.HasPrefix(text, Masked) || !f.Secret && text != Masked && text != maskedOther { // a file can begin with stars
			continue
		}
		if p.given &^= 1 << i; !exists {
			object := objectOf(reflect.TypeFor[T]())
			return p, invalid(object, name, "the YAML file masks the %s of %s '%s', which is new: write the %s into the file, or export it with --secrets", f.Name, object, name, f.Name)
		}
	}
	return p, nil
}
