package smtp

import (
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/message"
)

// listFixture creates a group with local members, an external one, a forwarded one and a nested
// group.
func listFixture(t *testing.T, links bool) *fixture {
	t.Helper()
	dns := senders(t)
	dns["txt _dmarc.example.org"] = "v=DMARC1; p=reject"

	f := newFixture(t, func(c *Config) {
		c.Resolver = dns
		if c.Auth == nil {
			c.Verification = &Verification{Resolver: dns}
		}
		c.LeaveByLink = func() bool { return links }
	})

	const alice, inner = "alice@example.org", "inner@example.org"
	forward := storage.Forward{Address: alice, Targets: []string{"alice@home.example"}, Keep: true}
	f.must(f.store.SetForward(t.Context(), forward))

	for _, g := range []storage.Group{
		{Address: inner, Owner: alice, Members: []string{"dan@far.example"}},
		{Address: "team@example.org", Name: "The team", Owner: alice, Senders: storage.SendersAnyone,
			Members: []string{alice, "bob@example.org", "cat@far.example", inner}},
	} {
		f.must(f.store.CreateGroup(t.Context(), g))
	}
	return f
}

// sent returns the queued messages by recipient.
func (f *fixture) sent(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, e := range f.queued(t) {
		text := f.body(t, e)
		if e.Message.Subscribed {
			text = "subscribed\n" + text
		}
		all[e.Address] = text
	}
	return all
}

// A group rewrites From only for external members, and only if DMARC would refuse the author.
func TestListsKeepTheirMembers(t *testing.T) {
	const rest = "Date: 1 Nov 2026 12:00 +0000\r\nMessage-ID: <1@x>\r\nSubject: Hello\r\n\r\nHello, all.\r\n"
	const here = "a@here.example" // whose domain has p=reject, and is proven by SPF
	for name, test := range map[string]struct {
		from, header string
		renamed      string // empty: From is unchanged
	}{
		"proven by SPF only": {here, "From: \"Ann, Example\" <a@here.example>\r\n",
			"From: \"Ann, Example via The team\" <team@example.org>\r\n" +
				"Reply-To: \"Ann, Example\" <a@here.example>\r\n"},
		"with an umlaut": {here, "From: =?utf-8?q?J=C3=B6rg?= <a@here.example>\r\n",
			"From: =?utf-8?q?J=C3=B6rg_via_The_team?=\r\n\t<team@example.org>\r\n" +
				"Reply-To: =?utf-8?q?J=C3=B6rg?=\r\n\t<a@here.example>\r\n"},
		"without a name": {here, "From: a@here.example\r\nReply-To: desk@here.example\r\n",
			"From: \"a via The team\" <team@example.org>\r\n" +
				"Reply-To: desk@here.example,\r\n\t<a@here.example>\r\n"},
		"signed":           {"x@plain.example", signedFor(t, "strict.example", "From: a@strict.example\r\n"+rest), ""},
		"without a policy": {"a@plain.example", "From: a@plain.example\r\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.TrimSuffix(test.header, rest) + rest
			f := listFixture(t, false)
			post := send(test.from, "team@example.org", strings.TrimSuffix(text, "\r\n"))
			if got := f.fromOutside(t, post); got != "250 250 354 250" {
				t.Fatalf("got %v, want 250 250 354 250", got)
			}

			const above = "Precedence: list\r\n"
			box := inbox(t, f.store, "bob@example.org")
			if len(box) != 1 || !strings.HasSuffix(box[0], above+text) {
				t.Errorf("bob has %q, want one copy with its From unchanged", box)
			}

			want := above + text
			if test.renamed != "" {
				want = above + test.renamed + rest
			}

			sent := f.sent(t)
			for _, member := range []string{"cat@far.example", "dan@far.example", "alice@home.example"} {
				got := sent[member]
				if !strings.HasSuffix(got, want) || strings.Count(got, "\r\nList-Unsubscribe: <mailto:") != 1 {
					t.Errorf("%s gets %q, want the case's From and one List-Unsubscribe", member, got)
				}
			}
		})
	}
}

// The stored structure of a rewritten message matches its content.
func TestRenamedMessageIsScannedAnew(t *testing.T) {
	f := listFixture(t, false)
	text := "From: Ann Example <a@here.example>\r\nSubject: Hello\r\n\r\nx"
	f.fromOutside(t, send("a@here.example", "team@example.org", text))
	m, err := message.Scan(strings.NewReader(f.sent(t)["cat@far.example"]))
	f.must(err)

	from, to := m.Envelope.From[0], m.Envelope.ReplyTo[0]
	if from.Addr() != "team@example.org" || from.Name != "Ann Example via The team" ||
		to.Addr() != "a@here.example" {
		t.Errorf("got %+v, want From naming the group, and the author's address for replies", m.Envelope)
	}
}

// External members get a copy without the mailto List-Unsubscribe, because they get a link.
// Forwarded addresses keep it.
func TestMembersWithLinks(t *testing.T) {
	f := listFixture(t, true)
	f.giveKey(t, "example.org")
	text := "From: alice@example.org\r\nSubject: Hello\r\n\r\nx"

	post := send("alice@example.org", "team@example.org", text)
	if got := f.session(t, post); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	sent := f.sent(t)
	for member, link := range map[string]bool{
		"cat@far.example": true, "dan@far.example": true, "alice@home.example": false,
	} {
		text, subscribed := strings.CutPrefix(sent[member], "subscribed\n")
		if subscribed != link || strings.Contains(text, "List-Unsubscribe:") == link ||
			!strings.Contains(text, "\r\nFrom: alice@example.org\r\n") {
			t.Errorf("%s gets %q, want From unchanged, and either the link or List-Unsubscribe", member, text)
		}
		if got := f.signedBy(t, text); !slices.Equal(got, []string{"example.org"}) {
			t.Errorf("signed by %v, want example.org", got)
		}
	}
}

// From is also rewritten for a local user whose domain has no DKIM key.
func TestUnsignedUserOfAList(t *testing.T) {
	f := listFixture(t, false)
	text := "From: Alice <alice@example.org>\r\nSubject: Hello\r\n\r\nx"

	post := send("alice@example.org", "team@example.org", text)
	if got := f.session(t, post); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	want := "\r\nFrom: \"Alice via The team\" <team@example.org>\r\n" +
		"Reply-To: \"Alice\" <alice@example.org>\r\n"
	if got := f.sent(t)["cat@far.example"]; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %v", got, want)
	}
}
