package mailfile

import (
	"cmp"
	_ "embed"
	"encoding/csv"
	"maps"
	"slices"
	"strings"
	"sync"

	"trivet/storage/message"
)

//go:embed gmail_labels.txt
var gmailLabels string

// meanings are the columns of gmailLabels.
var meanings = []string{
	"INBOX", "Sent", "Drafts", "Junk", "Trash", flagged, "unread", "$Important", "ignored",
}

// systemLabels returns the meanings of Gmail's system labels, by folded name and then by language.
// A label that is not among them becomes a folder.
var systemLabels = sync.OnceValue(func() map[string]map[string]string {
	all := map[string]map[string]string{}
	for line := range strings.Lines(gmailLabels) {
		if line[0] == '#' {
			continue
		}
		cells := strings.Split(message.Fold(strings.TrimSpace(line)), "|")
		for i, names := range cells[1:] {
			for name := range strings.SplitSeq(names, ",") {
				if all[name] == nil {
					all[name] = map[string]string{}
				}
				all[name][cells[0]] = meanings[i]
			}
		}
	}
	delete(all, "")
	return all
})

// meaningsOf returns a label's meaning in each language, or nil for a user-defined label.
func meaningsOf(label string) map[string]string {
	label = message.Fold(strings.TrimSpace(label))
	if end := strings.IndexAny(label, " :_"); end > 0 && systemLabels()[label[:end]+" *"] != nil {
		label = label[:end] + " *"
	}
	return systemLabels()[label]
}

// languageOf returns the language that matches the most labels, or "". It is needed because a
// user's label may be another language's word for trash.
func languageOf(labels []string) (best string) {
	votes := map[string]int{}
	for _, label := range labels {
		for language := range meaningsOf(label) {
			votes[language]++
		}
	}
	for _, language := range append([]string{"en"}, slices.Sorted(maps.Keys(votes))...) {
		if votes[language] > votes[best] {
			best = language
		}
	}
	return best
}

// maxLabels limits the labels read per message, since each may create a copy.
const maxLabels = 100

// gmailMeta parses Google Takeout's X-Gmail-Labels. As in Gmail's IMAP, a message goes into each
// label's folder, except that spam and trash go only into their own.
func gmailMeta(field string) (m Meta, truncated bool) {
	r := csv.NewReader(strings.NewReader(message.DecodeHeader(field)))
	r.LazyQuotes, r.TrimLeadingSpace = true, true
	labels, _ := r.Read() // fails only if there is none
	labels, truncated = labels[:min(len(labels), maxLabels)], len(labels) > maxLabels
	language, unread := languageOf(labels), false
	m.Unrecognized = language == ""
	for _, label := range labels {
		label = strings.TrimSpace(label)
		in := meaningsOf(label) // some stay English in other languages
		switch meaning := cmp.Or(in[language], in["en"]); meaning {
		case "ignored":
		case "unread":
			unread = true
		case flagged, "$Important":
			m.Flags = append(m.Flags, meaning)
		case "":
			m.addFolder(label)
		default:
			m.addFolder(meaning)
		}
	}
	if !unread {
		m.Flags = append(m.Flags, seen)
	}
	switch {
	case slices.Contains(m.Folders, "Trash"):
		m.Folders = []string{"Trash"}
	case slices.Contains(m.Folders, "Junk"):
		m.Folders = []string{"Junk"}
	case slices.Contains(m.Folders, "Drafts"):
		m.Flags = append(m.Flags, draft)
	case len(m.Folders) == 0:
		m.Folders = []string{"Archive"}
	}
	return m, truncated
}

func (m *Meta) addFolder(name string) {
	if name != "" && !slices.Contains(m.Folders, name) {
		m.Folders = append(m.Folders, name)
	}
}
