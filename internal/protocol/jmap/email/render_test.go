package email

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"trivet/internal/base/jsonstream"
)

func scan(raw string) (Message, error) {
	return Scan("G1", io.NewSectionReader(strings.NewReader(raw), 0, int64(len(raw))))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// expect renders the properties that want has, and compares them.
func expect(t *testing.T, m Message, args, want string) {
	t.Helper()
	var wanted, got map[string]any
	var bodyArgs BodyArgs
	if err := errors.Join(json.Unmarshal([]byte("{"+want+"}"), &wanted),
		json.Unmarshal([]byte("{"+args+"}"), &bodyArgs)); err != nil {
		t.Fatal(err)
	}
	for name, value := range wanted {
		rendered := map[string]any{}
		if err := must(Select([]string{name}, bodyArgs)).Render(t.Context(), m, rendered); err != nil {
			t.Fatal(name, err)
		}
		text := must(jsonstream.Marshal(rendered))
		json.Unmarshal(text, &got)
		if !reflect.DeepEqual(got[name], value) {
			t.Errorf("got %s\nwant %s", text, must(json.Marshal(value)))
		}
	}
}

func multi(subtype string, parts ...string) string {
	boundary := fmt.Sprintf("b%dx", len(strings.Join(parts, "")))
	return fmt.Sprintf("Content-Type: multipart/%s; boundary=%s\n\n--%[2]s\n%s\n--%[2]s--",
		subtype, boundary, strings.Join(parts, "\n--"+boundary+"\n"))
}

func leaf(cid, mediaType string) string {
	return "Content-ID: <" + cid + ">\nContent-Type: " + mediaType + "\n\nx"
}

func lists(text, html, attachments string) string {
	list := func(cids string) string {
		var objects []string
		for _, cid := range cids {
			objects = append(objects, fmt.Sprintf(`{"cid":"%c"}`, cid))
		}
		return strings.Join(objects, ",")
	}
	return fmt.Sprintf(`"textBody":[%s],"htmlBody":[%s],"attachments":[%s]`,
		list(text), list(html), list(attachments))
}

const (
	onlyCID   = `"bodyProperties":["cid"]`
	allValues = `"fetchAllBodyValues":true`
)

func value(text string, problem, truncated bool) string {
	return fmt.Sprintf(`"bodyValues":{"1":{"value":%q,"isEncodingProblem":%t,"isTruncated":%t}}`,
		text, problem, truncated)
}

// renderings are named by their section of RFC 8621.
var renderings = []struct{ name, raw, args, want string }{
	{"4.1.2.1 NUL is dropped", "X: a\x00\xff\n\tb \n\n", "", `"header:x":" a\ufffd\r\n\tb "`},
	{"4.1.2.2 decoding", "Subject: a =?utf-8?q?=C3?=\n =?UTF-8*de?b?pA==?= =?latin1?q?=E9=00=0A?= e\u0301\n\n",
		"", `"subject":"a äé é","header:Subject:asText":"a äé é"`},
	{"4.1.2.2 misplaced words stay", "Subject: a=?utf-8?q?b?= =?utf-8?q?c d?= =?nope?q?e?=\n\n", "",
		`"subject":"a=?utf-8?q?b?= =?utf-8?q?c d?= =?nope?q?e?="`},
	{"4.1.2.2 raw charset", "Subject: \xc4\xc1\nContent-Type: text/plain; charset=koi8-r\n\n", "",
		`"subject":"да","header:Subject:asText":"да"`},
	{"4.1.2.3 addresses", `To: " A \"x\"" <a@x>, G: b@x (Bo), =?utf-8?q?=C3=87?= <"c d"@x>;, half` + "\n\n", "",
		`"to":[{"name":"A \"x\"","email":"a@x"},{"name":"Bo","email":"b@x"},
		{"name":"Ç","email":"\"c d\"@x"},{"name":null,"email":"half"}]`},
	{"4.1.2.4 groups", "To: a@x, =?utf-8?q?=C3=87?= : b@x;, None:;\n\n", "",
		`"header:To:asGroupedAddresses":[{"name":null,"addresses":[{"name":null,"email":"a@x"}]},
		{"name":"Ç","addresses":[{"name":null,"email":"b@x"}]},{"name":"None","addresses":[]}]`},
	{"4.1.2.5 ids", "References: <a@x> (not <b@x>)\n <c@x>\nMessage-ID: none\n\n", "",
		`"references":["a@x","c@x"],"messageId":null,"inReplyTo":null`},
	{"4.1.2.6 dates", "Date: 3 Feb 2026 04:05:06 +0530\nX: soon\n\n", "",
		`"sentAt":"2026-02-03T04:05:06+05:30","header:X:asDate":null`},
	{"4.1.2.7 URLs", "List-Help: <mailto:a@x> (why), <https://x/(a)\n b>\nList-Post: NO\n\n", "",
		`"header:List-HELP:asURLs":["mailto:a@x","https://x/(a)b"],"header:List-Post:asURLs":null`},
	{"4.1.3 instances", "X: 1\nx:2\n\n", "", `"header:X":"2","header:X:asText:all":["1","2"],"subject":null,
		"header:Y":null,"header:Y:all":[],"headers":[{"name":"X","value":" 1"},{"name":"x","value":"2"}]`},
	{"4.1.3 no defaults from From", "From: ü@x\nReply-To: ü@x\n\n", "",
		`"sender":null,"replyTo":[{"name":null,"email":"ü@x"}],"cc":null`},
	{"4.1.4 part", multi("mixed", "\nhi", "Content-Type: image/png; name=no\nContent-ID: (c) <i@x>\n"+
		"Content-Disposition: ATTACHMENT; filename*=utf-8''%C3%A4\nContent-Language: de, en\n"+
		"Content-Location: https://x/a\nContent-Transfer-Encoding: base64\n\nYWJj\nZA=="), "",
		`"hasAttachment":true,"attachments":[{"partId":"2","blobId":"G1-2","size":4,"name":"ä","type":"image/png",
		"charset":null,"disposition":"attachment","cid":"i@x","language":["de","en"],"location":"https://x/a"}]`},
	{"4.1.4 structure", multi("digest", "X: 1\n\n"+multi("mixed", "\na")),
		`"bodyProperties":["partId","type","subParts","header:X"]`,
		`"bodyStructure":{"partId":null,"type":"multipart/digest","header:X":null,
		"subParts":[{"partId":"1","type":"message/rfc822","subParts":null,"header:X":" 1"}]}`},
	{"4.1.4 lists", multi("mixed", leaf("A", "text/plain"), multi("mixed", multi("alternative",
		multi("mixed", leaf("B", "text/plain"), leaf("C", "image/png"), leaf("D", "text/plain")),
		multi("related", leaf("E", "text/html"), leaf("F", "image/png"))),
		leaf("G", "image/png\nContent-Disposition: attachment"), leaf("H", "text/plain; name=h"),
		leaf("J", "message/rfc822")), leaf("K", "text/plain")), onlyCID, lists("ABCDK", "AEK", "CFGHJ")},
	{"4.1.4 one version", multi("alternative", leaf("A", "text/html"), leaf("B", "text/calendar")),
		onlyCID, lists("A", "A", "B")},
	{"4.1.4 preview is short", "X: 1\n\n" + strings.Repeat("ä", 300), "",
		`"bodyValues":{},"preview":"` + strings.Repeat("ä", 200) + `"`},
	{"4.1.4 value", "Content-Type: text/plain; charset=latin1\n\n\xe4\nb", allValues, value("ä\nb", false, false)},
	{"4.1.4 bad bytes", "X: 1\n\n\xe4", allValues, value("ä", true, false)},
	{"4.1.4 bad charset", "Content-Type: text/plain; charset=no\n\na", allValues, value("a", true, false)},
	{"4.1.4 bad encoding", "Content-Transfer-Encoding: no\n\na", allValues, value("a", true, false)},
	{"4.2 truncation keeps characters", multi("alternative", "\naäb", leaf("A", "text/html")),
		`"fetchTextBodyValues":true,"maxBodyValueBytes":2`, value("a", false, true)},
	{"4.2 truncation keeps tags", "Content-Type: text/html\n\n<p>a<a href=x>",
		`"fetchHTMLBodyValues":true,"maxBodyValueBytes":9`, value("<p>a", false, true)},
}

func TestRender(t *testing.T) {
	for _, c := range renderings {
		t.Run(c.name, func(t *testing.T) {
			expect(t, must(scan(strings.ReplaceAll(c.raw, "\n", "\r\n"))), c.args, c.want)
		})
	}
}

// RFC 8621 sections 4.1.3 and 4.2.
func TestInvalidProperties(t *testing.T) {
	for _, name := range []string{"nope", "header:", "header:a b", "header:X:", "header:X:all:asText",
		"header:From:asDate", "header:subject:asGroupedAddresses", "header:Received:asText"} {
		_, ofEmail := Select([]string{name}, BodyArgs{})
		if _, ofPart := Select(nil, BodyArgs{BodyProperties: []string{name}}); ofEmail == nil || ofPart == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestListPropertiesDoNotReadTheMessage(t *testing.T) {
	m := must(scan("Subject: s\r\n\r\nhi"))
	m.Open = func() (io.ReaderAt, error) { return nil, io.ErrClosedPipe }
	expect(t, m, "", `"from":null,"to":null,"subject":"s","sentAt":null,"preview":"hi","hasAttachment":false`)
	if err := must(Select(DefaultProperties, BodyArgs{})).Render(t.Context(), m, map[string]any{}); err != io.ErrClosedPipe {
		t.Errorf("an unreadable message gives %v", err)
	}
}

func TestRenderingIsLimited(t *testing.T) {
	r := &renderer{ctx: t.Context(), message: must(scan("X: 1\r\n\r\n")), rendered: maxRendered - 2*valueCost}
	r.fields(r.tree())
	if r.err != ErrResponseTooLarge {
		t.Error(r.err)
	}
}

// TestLongBodyValues puts line ends, characters and tags across the boundaries of all buffers.
func TestLongBodyValues(t *testing.T) {
	const line = "<a b>€\rxy\n"
	text := strings.Repeat(line, 5000)
	m := must(scan("Content-Type: text/html\r\n\r\n" + strings.ReplaceAll(text, "\n", "\r\n")))
	for limit, length := range map[int]int{0: len(text), len(text): len(text),
		1000*len(line) + 3: 1000 * len(line), 1000*len(line) + 7: 1000*len(line) + 5} {
		expect(t, m, fmt.Sprint(`"fetchAllBodyValues":true,"maxBodyValueBytes":`, limit),
			value(text[:length], false, length < len(text)))
	}
}

func FuzzRender(f *testing.F) {
	for _, c := range renderings {
		f.Add(c.raw, uint8(5))
	}
	properties := append([]string{"headers", "bodyStructure"}, DefaultProperties...)
	for _, form := range forms {
		properties = append(properties, "header:X:"+string(form))
	}
	f.Fuzz(func(t *testing.T, raw string, limit uint8) {
		m, got := must(scan("Subject: s\r\n"+raw)), map[string]any{}
		args := BodyArgs{FetchAllBodyValues: true, MaxBodyValueBytes: uint64(limit)}
		if err := must(Select(properties, args)).Render(t.Context(), m, got); err != nil {
			t.Fatal(err)
		}
		for _, v := range got["bodyValues"].(map[string]any) {
			text := string(must(io.ReadAll(v.(map[string]any)["value"].(jsonstream.Text)())))
			if limit > 0 && len(text) > int(limit) || strings.ToValidUTF8(text, "") != text {
				t.Errorf("value %q with limit %d", text, limit)
			}
		}
	})
}
