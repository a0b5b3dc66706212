package label

import (
	"cmp"
	"slices"
	"strings"

	"trivet/imap/wire"
)

// Label is an IMAP keyword that is shown to users.
type Label string

const maxKeyword = 255 // bytes; the store's limit

// thunderbird maps the keywords of Thunderbird's default tags to their names.
var thunderbird = map[string]string{
	"$label1": "Important", "$label2": "Work", "$label3": "Personal", "$label4": "To Do",
	"$label5": "Later",
}

// internal are keywords without a dollar sign that programs set for themselves.
var internal = []string{"junk", "nonjunk", "notjunk", "junkrecorded", "forwarded", "redirected"}

// New returns the label for a name, and reports whether it is a valid keyword.
func New(name string) (Label, bool) {
	l := Label(wire.EncodeUTF7(strings.Join(strings.Fields(name), "_")))
	return l, l.Valid()
}

// Valid reports whether l is an IMAP atom that mail programs do not reserve.
func (l Label) Valid() bool {
	k := strings.ToLower(string(l))
	return thunderbird[k] != "" || k != "" && len(k) <= maxKeyword && k[0] != '$' &&
		!slices.Contains(internal, k) && !strings.ContainsFunc(string(l), func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`(){%*"\]`, r)
	})
}

// Name returns the label's display name.
func (l Label) Name() string {
	name, err := wire.DecodeUTF7(string(l))
	if err != nil {
		name = string(l)
	}
	return cmp.Or(thunderbird[strings.ToLower(name)], strings.ReplaceAll(name, "_", " "))
}

// Hue returns one of twelve colour numbers, always the same for a label.
func (l Label) Hue() (hue int) {
	for _, c := range strings.ToLower(string(l)) {
		hue = (hue*31 + int(c)) % 1009
	}
	return hue % 12
}

// Is reports whether two labels are equal, ignoring case as IMAP does.
func (l Label) Is(other Label) bool { return strings.EqualFold(string(l), string(other)) }

// Set is a list of distinct labels.
type Set []Label

// Parse picks the labels from keywords that are separated by spaces.
func Parse(keywords string) Set { return Set(nil).With(keywords) }

// With returns s plus the labels among the space-separated keywords.
func (s Set) With(keywords string) Set {
	s = slices.Clip(s)
	for k := range strings.FieldsSeq(keywords) {
		if l := Label(k); l.Valid() && !s.Has(l) {
			s = append(s, l)
		}
	}
	return s
}

// Has reports whether a label is in the set.
func (s Set) Has(l Label) bool { return slices.ContainsFunc(s, l.Is) }

// String returns the labels separated by spaces, as [Parse] reads them.
func (s Set) String() string {
	keywords := make([]string, len(s))
	for i, l := range s {
		keywords[i] = string(l)
	}
	return strings.Join(keywords, " ")
}
