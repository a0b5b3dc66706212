package email

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/compose"
	"trivet/storage/message"
)

// create composes an Email that has the body value "t", and returns the message.
func create(properties string) (string, error) {
	var o object
	if err := json.Unmarshal([]byte(`{"bodyValues":{"t":{"value":"ä\nb"}},`+properties+"}"), &o); err != nil {
		return "", err
	}
	c := Creation{time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), "ann@example.org", func(id string) (Blob, error) {
		if size := map[string]int64{"b": 9, "huge": MaxAttachmentBytes}[id]; size > 0 {
			return Blob{size, compose.Data([]byte("X: 1\r\n\r\na"))}, nil
		}
		return Blob{}, ErrNoBlob
	}}
	draft, err := c.Compose(o)
	if err != nil {
		return "", err
	}
	var raw strings.Builder
	must(0, draft.Write(&raw))
	return raw.String(), nil
}

var creations = []struct{ name, given, args, want string }{
	{name: "every form", given: `"subject":"Grüße =?utf-8?q?x?=","sentAt":"2020-01-01T10:00:00-03:00",
		"messageId":["a@x"],"references":["b@x","c@x"],"header:X:all":[" a\r\n\tb","c"],
		"to":[{"name":"Ü, \"x\"","email":"\"a b\"@x"},{"name":null,"email":"half"}],
		"header:Cc:asGroupedAddresses":[{"name":"Ç","addresses":[{"name":null,"email":"b@x"}]},
		{"name":"None","addresses":[]}],"header:List-Help:asURLs":["mailto:a@x","https://x"],"header:Y:asText":""`},
	{"text", `"cc":[],"bcc":null,"textBody":[{"partId":"t"}]`, allValues,
		`"header:Cc":null,"sentAt":"2026-01-02T03:04:05Z",` + value("ä\nb", false, false)},
	{"lists", `"textBody":[{"partId":"t"}],"htmlBody":[{"partId":"t"}],"attachments":[
		{"blobId":"b","type":"message/rfc822","size":1},{"blobId":"b","type":"image/png","cid":"i"}]`,
		`"bodyProperties":["partId","type","disposition","size"]`,
		`"htmlBody":[{"partId":"1.2.1","type":"text/html","disposition":null,"size":5}],"attachments":[
		{"partId":"1.2.2","type":"image/png","disposition":"inline","size":9},
		{"partId":"2","type":"message/rfc822","disposition":"attachment","size":9}]`},
	{"structure", `"bodyStructure":{"subParts":[{"blobId":"b","type":"text/csv","charset":"koi8-r",
		"name":"ä.csv","language":["de","en"],"location":"https://x"}]}`,
		`"bodyProperties":["charset","name","language","location"]`,
		`"attachments":[{"charset":"koi8-r","name":"ä.csv","language":["de","en"],"location":"https://x"}]`},
	{"type as a field", `"bodyStructure":{"partId":"t","header:Date":" 1 Jan 2020 00:00 Z",
		"header:content-type":" text/plain; format=flowed"}`, "", `"header:Date:all":[" 1 Jan 2020 00:00 Z"],
		"header:Content-Type:all":[" text/plain; charset=utf-8; format=flowed"]`},
}

// RFC 8621 section 4.6.
func TestCompose(t *testing.T) {
	for _, c := range creations {
		t.Run(c.name, func(t *testing.T) {
			if c.want == "" {
				c.want = c.given
			}
			expect(t, must(scan(must(create(c.given)))), c.args, c.want)
		})
	}
	raw := must(create(`"messageId":[]`))
	if !regexp.MustCompile(`(?m)^Message-ID: <\w+@example.org>\r$`).MatchString(raw) {
		t.Errorf("no Message-ID in %q", raw)
	}
}

// TestHabitsOfClients checks that what RFC 8621 does not allow gives the same message as its plain meaning.
func TestHabitsOfClients(t *testing.T) {
	const text, bob = `"textBody":[{"partId":"t"}]`, `"to":[{"name":"Bob Smith","email":"bob@x.org"}]`
	for _, c := range [][2]string{
		{`"bodyValues":{"t":{"value":"ä\nb","charset":"utf-8","size":4}},` + text, text},
		{`"textBody":[{"partId":"t","charset":"us-ascii","size":1,"blobId":"old","subParts":[],"cid":""}]`, text},
		{`"bodyStructure":{"partId":"t"},"attachments":[],"htmlBody":[ ]`, text},
		{`"attachments":[{"partId":"2","blobId":"b","type":"a/b","cid":"<i>"}]`, `"attachments":[{"blobId":"b","type":"a/b","cid":"i"}]`},
		{`"attachments":[{"blobId":"b","type":""}]`, `"attachments":[{"blobId":"b"}]`},
		{`"to":[{"email":"Bob Smith <bob@x.org>"}]`, bob},
		{`"to":{"name":"Bob Smith","email":" mailto:bob@x.org "}`, bob},
		{`"to":["Bob Smith <bob@x.org>"]`, bob},
		{`"cc":[{"email":"a@x.org; B <b@x.org>"}]`, `"cc":[{"email":"a@x.org"},{"name":"B","email":"b@x.org"}]`},
		{`"inReplyTo":"<a@x>","references":["<a@x>"]`, `"inReplyTo":["a@x"],"references":["a@x"]`},
	} {
		const id = `"messageId":["m@x"],`
		if got, err := create(id + c[0]); got != must(create(id+c[1])) {
			t.Errorf("%s: %v\n%s", c[0], err, got)
		}
	}
	for given, member := range map[string]string{`"to":[{"mail":"a@x"}]`: `"mail"`, `"to":[{"name":1}]`: "name",
		`"bodyValues":{"t":{"value":1}}`: "bodyValues/t/value"} {
		if _, err := create(given); !strings.Contains(fmt.Sprint(err), member) {
			t.Errorf("%s: %v does not name %s", given, err, member)
		}
	}
}

// violations maps objects to their invalid properties.
var violations = map[string]string{
	`"headers":[],"id":"x"`:                                             "headers id",
	`"textBody":[{"partId":"t","headers":[]}]`:                          "textBody/0/headers",
	`"subject":"a","header:SUBJECT":"b"`:                                "header:SUBJECT subject",
	`"textBody":[{"partId":"t","cid":"a","header:Content-Id":"b"}]`:     "textBody/0/cid textBody/0/header:Content-Id",
	`"header:From:asText":"a"`:                                          "header:From:asText",
	`"header:content-language":"de"`:                                    "header:content-language",
	`"bodyStructure":{"partId":"t"},"attachments":[{}],"htmlBody":[{}]`: "attachments htmlBody",
	`"header:X":"a","bodyStructure":{"partId":"t","header:x":"b"}`:      "bodyStructure/header:x header:X",
	`"textBody":[{"partId":"t"},{"partId":"t"}]`:                        "textBody",
	`"textBody":[{"partId":"t","type":"text/html"}]`:                    "textBody",
	`"htmlBody":[{"partId":"t","type":"text/plain"}]`:                   "htmlBody",
	`"attachments":[{"partId":"t","blobId":"b"}]`:                       "attachments/0/blobId",
	`"textBody":[{"partId":"u"}],"attachments":[{}]`:                    "attachments/0/partId textBody/0/partId",
	`"bodyValues":{"t":{"value":"eA==","encoding":"base64"}}`:           "bodyValues/t/encoding",
	`"textBody":[{"blobId":"b","header:Content-Transfer-Encoding":""}]`: "textBody/0/header:Content-Transfer-Encoding",
	`"bodyValues":{"t":{"value":"","isTruncated":true}}`:                "bodyValues/t",
	`"bodyValues":{"t":{"value":"","isEncodingProblem":true}}`:          "bodyValues/t",
	`"header:X":"a\r\nBcc: b@x","header:Y":"a\r\n\r\n b"`:               "header:X header:Y",
	`"to":[{"email":"a>, <b"}],"references":["a> <b"],"sentAt":1`:       "references sentAt to",
	`"bodyStructure":{"type":"multipart/mixed"}`:                        "bodyStructure/subParts",
}

// RFC 8621 section 4.6.
func TestComposeRefuses(t *testing.T) {
	for given, want := range violations {
		_, err := create(given)
		if e, ok := errors.AsType[*InvalidError](err); !ok || strings.Join(e.Properties, " ") != want {
			t.Errorf("%s: %#v, want %s", given, err, want)
		}
	}
	_, err := create(`"attachments":[{"blobId":"y"},{"blobId":"b"},{"blobId":"x"}]`)
	if e, ok := errors.AsType[*MissingBlobsError](err); !ok || strings.Join(e.IDs, " ") != "x y" {
		t.Errorf("missing blobs: %#v", err)
	}
	many := strings.Repeat(`{"blobId":"b"},`, maxParts) + `{"blobId":"b"}`
	for _, given := range []string{`"attachments":[{"blobId":"huge"},{"partId":"t"}]`,
		`"attachments":[` + many + `]`, `"bodyStructure":{"subParts":[` + many + `]}`,
		`"bodyStructure":` + strings.Repeat(`{"subParts":[`, 30) + strings.Repeat(`]}`, 30)} {
		if _, err := create(given); err != ErrTooLarge {
			t.Errorf("%.50s: %v", given, err)
		}
	}
}

// FuzzCompose checks that every accepted object is written as a well-formed message.
func FuzzCompose(f *testing.F) {
	for _, c := range creations {
		f.Add(c.given)
	}
	for given := range violations {
		f.Add(given)
	}
	f.Fuzz(func(t *testing.T, given string) {
		raw, err := create(given)
		if err != nil {
			return
		}
		m := must(message.Scan(strings.NewReader(raw)))
		const faults = message.DefectNUL | message.DefectBareLF | message.DefectBareCR
		if m.Defects&faults != 0 || !message.ShortLines([]byte(raw)) || m.Envelope.Has&message.HasDate == 0 {
			t.Errorf("%v in %q", m.Defects, raw)
		}
	})
}
