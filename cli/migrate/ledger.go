package migrate

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan/kernopts"
)

// ledger accounts for the values of a file. Reading a value does not count as its conversion: a value is in the list of losses,
// unless the code that puts it into the result calls use. So a forgotten case gives a line in the list.
type ledger struct {
	declared  map[string][]value // the values as the file has them, by object
	reached   map[[2]string]bool // the keys and texts that an object has after inheritance
	mentioned map[netip.Addr]int // the first line of each IP address
	records   []*record
	dropped   map[cause]*loss
}

func newLedger() *ledger {
	return &ledger{declared: map[string][]value{}, reached: map[[2]string]bool{}, mentioned: map[netip.Addr]int{}, dropped: map[cause]*loss{}}
}

// value is a text from the file. The zero value is a missing field.
type value struct {
	text   string
	key    string // name of the field for messages
	line   int
	record *record // nil until a reader takes the value for an object
}

// record is the state of a value for one object.
type record struct {
	cause  // applies if the value stays unused
	ledger *ledger
	object string
	line   int
	used   bool
}

// reach marks a value as effective: an object still has the value after inheritance.
func (b *ledger) reach(v value) { b.reached[[2]string{v.key, v.text}] = true }

// track returns the value with a new record for the object.
func (b *ledger) track(object string, v value) value {
	if v.line == 0 {
		return v
	}
	b.reach(v)
	v.record = &record{field: v.key, reason: noFit, ledger: b, object: object, line: v.line}
	b.records = append(b.records, v.record)
	return v
}

// use records that the result has the meaning of the value, and returns its text.
func (v value) use() string {
	if v.record != nil {
		v.record.used = true
	}
	return v.text
}

func useAll(values ...value) {
	for _, v := range values {
		v.use()
	}
}

// ifUnused sets the reason that the list has for the value, unless the value is used.
func (v value) ifUnused(reason string) value {
	if v.record != nil {
		v.record.reason = reason
	}
	return v
}

// giveBack takes a use back, so that the value is a loss unless other code uses it.
func (v value) giveBack(reason string) {
	if v.record != nil {
		v.record.used = false
	}
	v.ifUnused(reason)
}

// withText returns the value with a different text and the same record.
func (v value) withText(text string) value {
	v.text = text
	return v
}

// named returns the value with a different key for drop.
func (v value) named(key string) value {
	v.key = key
	return v
}

// words replaces a value with its words. Each word has its own record.
func (v value) words(separators string) []value {
	return v.parts(strings.FieldsFunc(v.text, func(r rune) bool { return strings.ContainsRune(separators, r) }))
}

// kernelOptions is words for a kernel command line. A quoted option is one word.
func (v value) kernelOptions() []value { return v.parts(kernopts.Split(v.text)) }

func (v value) parts(texts []string) (all []value) {
	v.use()
	for _, text := range texts {
		word := v.withText(text)
		if r := v.record; r != nil {
			word = r.ledger.track(r.object, word).ifUnused(r.reason)
		}
		all = append(all, word)
	}
	return all
}

// isYes uses a word for yes or no. All other texts give the fallback.
func (v value) isYes(fallback bool) bool {
	yes, err := inventory.ParseBool(v.text)
	if err != nil || v.text == "" {
		v.ifUnused("the value is neither true nor false, so the default applies")
		return fallback
	}
	v.use()
	return yes
}

// dropUnused drops all values that are not in the result.
func (b *ledger) dropUnused() {
	for object, values := range b.declared {
		_, name, _ := strings.Cut(object, " ")
		for _, v := range values {
			if v.text != "" && !b.reached[[2]string{v.key, v.text}] {
				b.drop(name, v.withText(""), replaced)
			}
		}
	}
	for _, r := range b.records {
		if !r.used {
			b.drop(r.object, value{key: r.field, line: r.line}, r.reason)
		}
	}
}

// declare records a value of an object in the file.
func (b *ledger) declare(kind, name string, v value) {
	b.mention(v)
	b.declared[kind+" "+name] = append(b.declared[kind+" "+name], v)
}

// dropObject lists an object in place of its values.
func (b *ledger) dropObject(kind, name string, line int, reason string) {
	delete(b.declared, kind+" "+name)
	b.drop(name, value{key: kind, line: line}, reason)
}

// cause is a field that is not converted, with the reason.
type cause struct {
	field, reason string
	isUrgent      bool
	command       string
}

// loss has the objects with the same cause.
type loss struct {
	line    int // the first
	objects []string
}

// drop records that the value of an object is not converted. The reason must not contain a secret.
func (b *ledger) drop(object string, v value, reason string) {
	b.lose(object, v, cause{field: v.key, reason: reason})
}

// alert is drop for a loss that can keep a node from booting or working.
func (b *ledger) alert(object string, v value, reason string) { b.advise(object, v, reason, "") }

// advise is alert with a remedy, which a shell can run as it is, also twice.
func (b *ledger) advise(object string, v value, reason, command string) {
	b.lose(object, v, cause{v.key, reason, true, command})
}

func (b *ledger) lose(object string, v value, why cause) {
	if v.line == 0 {
		return
	}
	v.use()
	b.reach(v)
	l := b.dropped[why]
	if l == nil {
		l = &loss{line: v.line}
		b.dropped[why] = l
	}
	l.line, l.objects = min(l.line, v.line), append(l.objects, object)
}

// losses returns the dropped fields, in the order of the file.
func (b *ledger) losses(file string) (all []Loss) {
	b.dropUnused()
	for key, l := range b.dropped {
		slices.Sort(l.objects)
		names := hostlist.Compress(slices.Compact(l.objects))
		if len(names) > 100 && key.field != moveKey {
			names = fmt.Sprintf("%.60s and more", names)
		}
		text := fmt.Sprintf("%s:%d: %.100s (%s): %s", file, l.line, key.field, names, key.reason)
		all = append(all, Loss{key.field, text, key.command, key.isUrgent, slices.Contains(harmless, key.reason), l.line})
	}
	slices.SortFunc(all, func(a, b Loss) int {
		return cmp.Or(cmp.Compare(a.line, b.line), strings.Compare(a.Text+a.Command, b.Text+b.Command))
	})
	return all
}
