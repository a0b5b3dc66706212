package migrate

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/unicode15"
	"trivet/internal/spam/junkmove"
	"trivet/storage"
)

// nameSet maps each used name to its last numeric suffix.
type nameSet map[string]int

// claim takes a name, and reports whether it was free.
func (s nameSet) claim(name string) bool {
	if s[name] > 0 {
		return false
	}
	s[name] = 1
	return true
}

// claimNumbered takes a name or, if that is not free, the first of "name (2)", "name (3)"… that is.
func (s nameSet) claimNumbered(name string) string {
	numbered := name
	for !s.claim(numbered) {
		s[name]++
		suffix := fmt.Sprintf(" (%d)", s[name])
		numbered = clip(name, storage.MaxMailboxName-len(suffix)) + suffix
	}
	return numbered
}

// clip shortens a name to at most size bytes.
func clip(name string, size int) string {
	if len(name) <= size {
		return name
	}
	return strings.TrimRight(strings.ToValidUTF8(name[:size], ""), storage.Delimiter)
}

// makeNamesUnique numbers all but the first of the mailboxes to which a source gave the same name.
func makeNamesUnique(boxes []Mailbox) {
	taken := nameSet{}
	var repeated []*Mailbox
	for i := range boxes {
		boxes[i].Name = string([]rune(boxes[i].Name)) // valid UTF-8, as the journal keeps it
		if !taken.claim(boxes[i].Name) {
			repeated = append(repeated, &boxes[i])
		}
	}
	for _, box := range repeated {
		box.original = cmp.Or(unalias(box.origin), box.Name)
		box.Name = taken.claimNumbered(box.Name)
	}
}

// validName returns the closest name that a mailbox can have here, in the form that is stored.
func validName(name string) string {
	name = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || strings.ContainsRune("%*\u2028\u2029", r) {
			return '_'
		}
		return r
	}, name)
	levels := strings.SplitN(unicode15.Normalize(norm.NFC, name), storage.Delimiter, storage.MaxMailboxLevels)
	for i, level := range levels {
		levels[i] = cmp.Or(strings.ReplaceAll(level, storage.Delimiter, "_"), "_")
	}
	if strings.EqualFold(levels[0], storage.Inbox) {
		levels[0] = storage.Inbox
	}
	return clip(strings.Join(levels, storage.Delimiter), storage.MaxMailboxName)
}

func (im *importing) belowInto(name string) string {
	if im.options.Into == "" {
		return name
	}
	return im.options.Into + storage.Delimiter + name
}

// nameHere returns the name here for a name of the source.
func (im *importing) nameHere(name string) string {
	// A shared name would be refused, or lead into the mailbox of another account.
	if im.options.Into == "" && isShared(name) {
		level := strings.TrimSuffix(storage.OthersPrefix, storage.Delimiter)
		name = level + " (imported)" + name[len(level):]
	}
	return validName(im.belowInto(name))
}

// preferredName is like nameHere but maps Sent, Drafts and the like to the mailbox with that
// special use.
func (im *importing) preferredName(box *Mailbox) string {
	return im.nameHere(cmp.Or(im.tree.uses[box.Use], box.Name))
}

// earlierTarget returns the mailbox that an earlier run imported a mailbox into, if it still exists.
func (im *importing) earlierTarget(box *Mailbox) string {
	switch f := im.journal.latest[box.Name]; {
	case f == nil:
		return ""
	case f.target == "" && f.imported() && im.tree.ids[im.preferredName(box)] != "":
		return im.preferredName(box)
	default:
		return im.tree.names[f.target]
	}
}

// chooseTargets gives each mailbox of the source a mailbox of its own here. It keeps the choices of
// earlier runs. Of several that want the same name, one that has it at the source comes first, then
// one with that special use.
func (im *importing) chooseTargets(boxes []*Mailbox) {
	for _, box := range boxes {
		if box.target = im.earlierTarget(box); box.target != "" {
			im.targets.claim(box.target)
		}
	}
	for _, wish := range []func(*Mailbox) (name string, now bool){
		func(b *Mailbox) (string, bool) {
			name := im.preferredName(b)
			return name, name == im.belowInto(b.Name)
		},
		func(b *Mailbox) (string, bool) { return im.preferredName(b), !b.guessed && !b.All },
		func(b *Mailbox) (string, bool) { return im.preferredName(b), true },
		func(b *Mailbox) (string, bool) { return im.nameHere(b.Name), true },
	} {
		for _, box := range boxes {
			if name, now := wish(box); box.target == "" && now && im.targets.claim(name) {
				box.target = name
			}
		}
	}
	for _, box := range boxes {
		if box.target == "" {
			box.target = im.targets.claimNumbered(im.nameHere(box.Name))
		}
	}
}

// noteName explains a target that is neither the name at the source nor its counterpart here.
func (im *importing) noteName(box *Mailbox) {
	plain := func(name string) bool {
		return strings.EqualFold(box.target, unicode15.Normalize(norm.NFC, im.belowInto(name)))
	}
	switch counterpart := cmp.Or(im.tree.uses[box.Use], box.Name); {
	case box.original == "" && plain(counterpart):
		im.noteLikelyUse(box)
	case box.original == "" && plain(box.Name):
		im.notes.add("mailbox %q keeps its name: another mailbox of the source goes to %q",
			box.Name, im.preferredName(box))
	default:
		im.notes.add("mailbox %q goes to %q: its name is taken, not valid here, or was changed here",
			cmp.Or(box.original, box.Name), box.target)
	}
}

// noteLikelyUse names an ordinary mailbox that another language or program uses as a special one. It is not
// mapped, because Trash and Junk may be emptied automatically.
func (im *importing) noteLikelyUse(box *Mailbox) {
	use := junkmove.UseByName(box.target)
	if slices.Contains([]string{"entwürfe", "brouillons", "borradores"}, strings.ToLower(box.target)) {
		use = storage.UseDrafts
	}
	if box.Use != storage.UseNone || use == storage.UseNone || use == storage.UseArchive || strings.ContainsAny(box.target, "/.") {
		return
	}

	if special := im.tree.uses[use]; special != "" && special != box.target {
		im.notes.add("mailbox %q stays an ordinary folder; if its mail belongs in %q, move it in a mail client", box.target, special)
	}
}

// useByName guesses the special use of a mailbox whose source does not tell it.
func useByName(name string) storage.SpecialUse { return usesByName[strings.ToLower(name)] }

var usesByName = map[string]storage.SpecialUse{
	"sent": storage.UseSent, "sent items": storage.UseSent, "sent messages": storage.UseSent,
	"trash": storage.UseTrash, "deleted items": storage.UseTrash, "deleted messages": storage.UseTrash,
	"junk": storage.UseJunk, "spam": storage.UseJunk, "junk e-mail": storage.UseJunk,
	"drafts": storage.UseDrafts, "archive": storage.UseArchive,
}

// matches reports whether a pattern of [Options].Exclude covers a name. In it * stands for
// anything, and [Gmail] may be meant literally.
func matches(pattern, name string) bool {
	pattern, name = norm.NFC.String(strings.ToValidUTF8(pattern, "")), norm.NFC.String(name)
	if ok, _ := path.Match(pattern, name); ok {
		return true
	}
	literal := strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")
	ok, _ := regexp.MatchString("(?s)^"+literal+"$", name)
	return ok
}
