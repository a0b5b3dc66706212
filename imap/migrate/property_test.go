package migrate

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/imap"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
)

// seeded runs a property for fixed seeds, with one server for all.
func seeded(t *testing.T, property func(*testing.T, *trivet, *rand.Rand)) {
	need.FullRun(t)
	t.Parallel()
	v := newTrivet(t, imap.Limits{})
	for _, seed := range seeds.List(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			property(t, v, rand.New(rand.NewPCG(seed, 0)))
		})
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// randomName joins levels that are likely to collide.
func randomName(r *rand.Rand, delimiter string, levels ...string) string {
	name := pick(r, levels...)
	for r.IntN(3) == 0 {
		name += delimiter + pick(r, levels...)
	}
	return name
}

// generated is a source, and what must become of it.
type generated struct {
	folders map[string][]oldMessage
	good    [][]string // subjects of the messages that can be imported, by folder
	total   int        // messages in good
	bad     int
	dropped bool // one in good has a keyword that cannot be kept
}

const largest, longKeyword = 1000, storage.MaxKeyword + 1

func generate(r *rand.Rand, delimiter string, failures ...string) (g generated) {
	g.folders = map[string][]oldMessage{}
	for range 12 {
		name := randomName(r, delimiter, "INBOX", "inbox", "Sent", "sent items", "Spam", "Junk", "a%", "a*",
			"a_", "a_ (2)", "ö", "o\u0308", "Other Users", "x\ty", "x\u0085y")
		if _, taken := g.folders[name]; taken {
			continue
		}
		var good []string
		number := len(g.folders)
		for i := range 1 + r.IntN(4) {
			subject := fmt.Sprint(number, "-", i)
			m := oldMessage{text: letter(subject), flags: pick(r, "", "", strings.Repeat("k", longKeyword))}
			switch m.fails = pick(r, append([]string{"", "", "", "", "", "large"}, failures...)...); m.fails {
			case "":
				good, g.dropped = append(good, subject), g.dropped || m.flags != ""
			case "large":
				m.text += strings.Repeat("x", largest)
			case "empty":
				m.text = ""
			}
			g.folders[name] = append(g.folders[name], m)
		}
		g.total, g.bad = g.total+len(good), g.bad+len(g.folders[name])-len(good)
		if len(good) > 0 {
			g.good = append(g.good, good)
		}
	}
	return g
}

// sources write generated folders in each format, and return how to open them.
var sources = map[string]func(*testing.T, *rand.Rand) (generated, func() Source){
	"imap": func(t *testing.T, r *rand.Rand) (generated, func() Source) {
		g, boxes := generate(r, ".", "list", "body", "refuse"), map[string]*oldMailbox{}
		for name, messages := range g.folders {
			if name != storage.Inbox {
				name = "INBOX." + name
			}
			boxes[name] = &oldMailbox{messages: messages}
		}
		old := newOldServer(t, boxes)
		return g, func() Source { return old.open(t) }
	},
	"maildir": inFiles(".", openMaildir, func(files map[string]string, name string, i int, m oldMessage) {
		files[fmt.Sprintf(".%s/cur/%d:2,%s", name, i, "a"[:min(1, len(m.flags))])] = m.text
		files["."+name+"/dovecot-keywords"] = "0 " + strings.Repeat("k", longKeyword)
	}, "empty"),
	"mbox": inFiles(".sbd/", asMbox, func(files map[string]string, name string, _ int, m oldMessage) {
		files[name] += "From - Mon Nov  2 10:00:00 2026\nX-Keywords: " + m.flags + "\n" + m.text + "\n"
	}),
	"takeout": inFiles("/", asMbox, func(files map[string]string, name string, _ int, m oldMessage) {
		files["All.mbox"] += fmt.Sprintf("From 1@xxx Mon Nov 02 10:00:00 +0000 2026\n"+
			"X-Gmail-Labels: Unread,\"Label %s\"\n%s\n", name, m.text)
	}),
	"eml": inFiles("/", asMbox, func(files map[string]string, name string, i int, m oldMessage) {
		if m.text != "" {
			m.text = "X-Keywords: " + m.flags + "\n" + m.text
		}
		files[fmt.Sprintf("%s/%d.eml", name, i)] = m.text
	}, "empty"),
	"mh": inFiles("/", asMbox, func(files map[string]string, name string, i int, m oldMessage) {
		files[fmt.Sprint(name, "/", i+1)], files[name+"/.mh_sequences"] = m.text, "unseen: 1-9\n"
	}, "empty"),
	"apple": inFiles(".mbox/", asMbox, func(files map[string]string, name string, i int, m oldMessage) {
		files[fmt.Sprintf("%s.mbox/0A/Data/%d/Messages/1.emlx", name, i)] = fmt.Sprint(len(m.text), "\n", m.text)
	}, "empty"),
}

func asMbox(_ *testing.T, dir string) Source { return openMbox(dir) }

func inFiles(
	delimiter string, open func(*testing.T, string) Source,
	add func(files map[string]string, folder string, i int, m oldMessage), failures ...string,
) func(*testing.T, *rand.Rand) (generated, func() Source) {
	return func(t *testing.T, r *rand.Rand) (generated, func() Source) {
		g, files := generate(r, delimiter, failures...), map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(g.folders)) {
			for i, m := range g.folders[name] {
				add(files, name, i, m)
			}
		}
		g.dropped = g.dropped && strings.Contains(fmt.Sprint(files), strings.Repeat("k", longKeyword))
		dir := writeFiles(t, files)
		return g, func() Source { return open(t, dir) }
	}
}

// Each message is imported once or named as skipped, and each folder has a mailbox to itself.
func TestImportAccountsForEverything(t *testing.T) {
	for format, source := range sources {
		t.Run(format, func(t *testing.T) {
			seeded(t, func(t *testing.T, v *trivet, r *rand.Rand) {
				g, open := source(t, r)
				a, o := v.newAccount(t), Options{Largest: largest, Into: pick(r, "", "", "Old")}
				result := a.run(open(), o, g.total, 0, g.bad)
				if g.dropped {
					says(t, result.Notes, `kkk" was dropped`)
				}
				o.Delete = true
				a.run(open(), o, 0, g.total, g.bad)
				got := slices.DeleteFunc(slices.Collect(maps.Values(a.mail())),
					func(subjects []string) bool { return len(subjects) == 0 })
				slices.SortFunc(got, slices.Compare)
				slices.SortFunc(g.good, slices.Compare)
				if fmt.Sprint(got) != fmt.Sprint(g.good) {
					t.Errorf("the mailboxes have\n%v, want\n%v", got, g.good)
				}
			})
		})
	}
}

var formats = map[string]struct {
	target func(string) (Target, error)
	source func(*testing.T, string) Source
}{"maildir": {NewMaildir, openMaildir}, "mbox": {NewMbox, asMbox}}

func (a *account) export(format, dir string, only ...string) (Exported, error) {
	to, err := formats[format].target(dir)
	must(a.t, err)
	return Export(a.t.Context(), a.session(), to, only, silent{})
}

// dump returns all mailboxes with the dates and bytes of their messages.
func (a *account) dump() (all []string) {
	for name, messages := range a.mail() {
		answers := a.do("EXAMINE "+quoteIMAP(name), "UID FETCH 1:* (INTERNALDATE BODY.PEEK[])")
		answers = internalDate.ReplaceAllStringFunc(answers, inUTC) // a file's time has no zone
		for _, m := range strings.Split(answers, "INTERNALDATE")[1:] {
			all = append(all, name+m[:strings.Index(m, "\")\n")])
		}
		all = append(all, fmt.Sprint(name, messages))
	}
	slices.Sort(all)
	return all
}

// An export, also a repeated one, imports as the same mailboxes, messages, dates and flags.
func TestExportRoundTrip(t *testing.T) {
	seeded(t, func(t *testing.T, v *trivet, r *rand.Rand) {
		from, names := v.newAccount(t), []string{"INBOX", "Sent"}
		for range 10 {
			name := randomName(r, "/", "10.37", "10_37", "10", "37", ".", "..", "_", ".a", "a.", "a", "A",
				"a.mbox", "a.sbd", "a.eml", "a.mozmsgs", "mbox", "cur", "new", "tmp", "[Gmail]", "[", `a\b`,
				"R&D", "&AOQ-", "ä.ö", "Spam", "sent", "Sent Items", "dovecot-keywords", " a ", "a\u00a0b", `"{1}`)
			if _, exists := from.mail()[name]; !exists {
				from.do("CREATE " + quoteIMAP(name))
				names = append(names, name)
			}
		}
		for i := range 15 {
			text := letter(fmt.Sprint(i)) + pick(r, "", "From here\r\n", "\r\n>From there\r\n\r\n")
			from.do(fmt.Sprintf(`APPEND %s (%s) "%02d-Nov-2026 10:00:00 +0000" {%d+}`+"\r\n%s",
				quoteIMAP(pick(r, names...)), pick(r, "", `\Seen \Draft`, "$Forwarded a", `\Deleted b`),
				i+1, len(text), text))
		}
		dirs := map[string]string{"maildir": t.TempDir(), "mbox": t.TempDir()}
		for range 2 {
			for _, name := range names {
				from.do("SELECT "+quoteIMAP(name), "UID STORE 1 +FLAGS ("+pick(r, "c", `\Flagged`, `\Answered`)+")")
			}
			for format, dir := range dirs {
				_, err := from.export(format, dir)
				must(t, err)
			}
		}
		want := from.dump()
		for format, dir := range dirs {
			to := v.newAccount(t)
			to.run(formats[format].source(t, dir), Options{}, 15, 0, 0)
			if got := to.dump(); !slices.Equal(got, want) {
				t.Errorf("by way of %s:\n%q, want\n%q", format, got, want)
			}
		}
	})
}

var internalDate = regexp.MustCompile(`INTERNALDATE "[^"]*"`)

func inUTC(item string) string {
	const layout = `INTERNALDATE "_2-Jan-2006 15:04:05 -0700"`
	at, err := time.Parse(layout, item)
	if err != nil {
		return item
	}
	return at.UTC().Format(layout)
}
