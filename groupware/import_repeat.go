package groupware

// A repeated import must not undo an edit, although many clients raise neither SEQUENCE nor REV. So the account's
// record of imports has each version that was imported, and a stored object that is none of them was edited here.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/internal/feature/imported"
	"trivet/storage"
	"trivet/storage/collection"
)

// revision describes one version of an event or a card.
type revision struct {
	content  imported.Digest // of all but its stamps, which an export may renew
	modified string          // the digits of the latest LAST-MODIFIED or REV
	exported string          // likewise of DTSTAMP
}

var unfolder = strings.NewReplacer("\r\n ", "", "\r\n\t", "", "\n ", "", "\n\t", "", "\r", "")

func (in *importer) revisionOf(o Object) (r revision) {
	text := string(o.Data)
	if in.into.Kind != collection.Cards {
		var events []byte
		for _, e := range eventsOf(Parsed(o)) {
			events = append(events, e.Bytes()...)
		}
		text = string(events)
	}

	var lines []string
	for line := range strings.SplitSeq(unfolder.Replace(text), "\n") {
		name, value, _ := strings.Cut(line, ":")
		switch name, _, _ = strings.Cut(strings.ToUpper(name), ";"); name {
		case "LAST-MODIFIED", "REV":
			r.modified = max(r.modified, digitsOf(value))
		case "DTSTAMP":
			r.exported = max(r.exported, digitsOf(value))
		case "PRODID", "":
		default:
			lines = append(lines, line)
		}
	}

	slices.Sort(lines)
	r.content = imported.Sum([]byte(strings.Join(lines, "\n")))
	return r
}

const stampDigits = "20060102150405"

// digitsOf makes the stamps 2026-01-02T03:04:05.6Z and 20260102T030405Z equal.
func digitsOf(stamp string) string {
	digits := strings.Map(func(r rune) rune {
		if r < '0' || r > '9' {
			return -1
		}
		return r
	}, stamp)
	return digits[:min(len(digits), len(stampDigits))]
}

// stampDigest stands in the record for the stamp that an imported object had.
func stampDigest(uid string, r revision) imported.Digest {
	return imported.Sum(fmt.Append(nil, "stamp\x00", uid, "\x00", r.modified))
}

// placeDigest stands in the record for the import of a UID into this collection.
func (in *importer) placeDigest(uid string) imported.Digest {
	return imported.Sum(fmt.Append(nil, "place\x00", in.into.ID, "\x00", uid))
}

// offerDigest stands in the record for the import of a version into this collection.
func (in *importer) offerDigest(r revision) imported.Digest {
	return imported.Sum(fmt.Append(nil, "offer\x00", in.into.ID, "\x00", r.content))
}

// recorded reports for each digest whether the user's record has it.
func (in *importer) recorded(digests ...imported.Digest) (has []bool, _ error) {
	var questions []imported.Question
	for _, d := range digests {
		questions = append(questions, imported.Question{Digest: d})
	}

	answers, err := in.service.cfg.Store.Imported.Ask(in.ctx, in.user.Account.ID, questions)
	for _, a := range answers {
		has = append(has, a.Recorded > 0)
	}
	return has, err
}

// record adds objects to the user's record. Without it, a later import only keeps more of what is here.
func (in *importer) record(objects []Object) error {
	store := in.service.cfg.Store.Imported
	if in.user == nil || !store.Records() {
		return nil
	}

	var items []imported.Item
	for _, o := range objects {
		r := in.revisionOf(o)
		for _, d := range []imported.Digest{r.content, in.offerDigest(r), stampDigest(o.UID, r), in.placeDigest(o.UID)} {
			items = append(items, imported.Item{Digest: d, Copies: 1})
		}
	}

	for batch := range slices.Chunk(items, imported.MaxBatch) {
		if err := store.Record(in.ctx, in.user.Account.ID, batch); err != nil && storage.KindOf(err) != storage.KindTooLarge {
			return err
		}
	}
	return nil
}

// find returns the stored object with the UID of o, also if it was imported here and has been moved since.
func (in *importer) find(t *transaction, o Object) (placed, error) {
	old, err := t.store.Find(t.ctx, in.into.ID, Query{UID: o.UID, Data: true})
	if err != nil || old.ID != 0 || in.user == nil {
		return placed{old, in.into}, err
	}

	has, err := in.recorded(in.placeDigest(o.UID))
	if err != nil || !has[0] {
		return placed{old, in.into}, err
	}

	all, err := in.user.Collections(t.ctx)
	if err != nil {
		return placed{}, err
	}
	for _, c := range all {
		if c.Kind != in.into.Kind || c.Subscribed || c.Access < collection.Write {
			continue
		}

		moved, err := t.store.Find(t.ctx, c.ID, Query{UID: o.UID, Data: true})
		if err != nil || moved.ID != 0 && (!numberedUID.MatchString(o.UID) || in.isRevision(moved, o.Data)) {
			return placed{moved, c}, err
		}
	}
	return placed{old, in.into}, nil
}

// whyKeep returns the reason why a stored object is not replaced by a different one of a file, or "".
func (in *importer) whyKeep(old, offered Object) (string, error) {
	if in.user == nil || in.added[placedUID{in.into.ID, old.UID}] {
		return "", nil
	}

	here, file := in.revisionOf(old), in.revisionOf(offered)
	has, err := in.recorded(here.content, in.offerDigest(file), stampDigest(old.UID, here), stampDigest(old.UID, file))
	if err != nil {
		return "", err
	}

	edited, repeated, hasImportedStamp := !has[0], has[1], has[2]
	if edited && (hasImportedStamp || here.modified == "") { // the client has not said when
		here.modified = old.Changed.UTC().Format(stampDigits)
	}

	order := cmp.Or(in.compareSequences(old, offered), compareStamps(file.modified, here.modified))
	switch {
	case edited && (repeated || order <= 0):
		return "it was changed here, and stays so; to take the file's version, delete it and import again", nil
	case repeated && has[3]: // an earlier version may have been restored here
		return "it was imported before, and the version that is here stays", nil
	case order < 0, order == 0 && (repeated || compareStamps(file.exported, here.exported) < 0):
		return "a later revision is here, and stays", nil
	}
	return "", nil
}

// compareStamps takes two stamps as equal if one is missing.
func compareStamps(a, b string) int {
	if a == "" || b == "" {
		return 0
	}
	return strings.Compare(a, b)
}

// compareSequences returns -1 if some instance of the offered event is older than the stored one. Otherwise it returns
// 1 if some instance is newer, or the series is new.
func (in *importer) compareSequences(old, offered Object) (order int) {
	if in.into.Kind == collection.Cards {
		return 0
	}

	stored := Parsed(old)
	has := stored.Index()
	for _, e := range Parsed(offered).EventsFor(stored) {
		switch counterpart := has[e.ID]; {
		case counterpart.Exists() && e.Sequence() < counterpart.Sequence():
			return -1
		case e.Sequence() > sequenceOf(counterpart, stored.Master()):
			order = 1
		}
	}
	return order
}

// sequenceOf returns the SEQUENCE of the first event that exists, or -1.
func sequenceOf(events ...calendar.Event) int {
	if i := slices.IndexFunc(events, calendar.Event.Exists); i >= 0 {
		return events[i].Sequence()
	}
	return -1
}
