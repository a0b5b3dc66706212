package mail

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// mailReader reads the administrator's mail at one node by IMAP, the webmail and SQL. It names a
// message by [copyKey].
type mailReader struct {
	t       *testing.T
	node    *harness.Node
	session *harness.RawIMAP
	browser *harness.Caller
	ids     map[string]string // of the mailboxes, by name
	names   map[string]string // by id
}

func newMailReader(t *testing.T, n *harness.Node) *mailReader {
	r := &mailReader{
		t: t, node: n, session: n.RawIMAP("admin"), browser: n.Caller(t).Enter("admin", password),
		ids: map[string]string{}, names: map[string]string{},
	}
	t.Cleanup(func() { r.session.Close() })
	for _, row := range r.sql("SELECT CAST(id AS TEXT), name FROM mailbox") {
		id, name := fmt.Sprint(row[0]), fmt.Sprint(row[1])
		r.ids[name], r.names[id] = id, name
	}
	return r
}

func (r *mailReader) imap(command string) string {
	r.t.Helper()
	reply := r.session.Command("%s", command)
	if !r.session.Succeeded(reply) {
		r.t.Fatalf("%.80s: %s", command, reply)
	}
	return string(reply)
}

// useUID returns the UID of a message that it appends and expunges. The next ones follow it, while the first one
// after a start does not follow UIDNEXT.
func (r *mailReader) useUID(mailbox string) (uid int) {
	_, appended, _ := strings.Cut(r.imap("APPEND "+mailbox+` (\Deleted) {4+}`+"\r\n\r\n\r\n"), "APPENDUID ")
	if _, err := fmt.Sscanf(appended, "%d %d", new(int), &uid); err != nil {
		r.t.Fatalf("%s: %v", appended, err)
	}

	r.imap("SELECT " + mailbox)
	r.imap("EXPUNGE")
	return uid
}

var (
	threadIDResponse = regexp.MustCompile(`UID (\d+) THREADID \((\S+?)\)`)
	searchResponse   = regexp.MustCompile(`(?m)^\* SEARCH([ \d]*)`)
)

// imapThreads returns the messages of some mailboxes by THREADID, and leaves the last selected.
func (r *mailReader) imapThreads(mailboxes ...string) groups {
	g := groups{}
	for _, mailbox := range mailboxes {
		r.imap("EXAMINE " + mailbox)
		for _, m := range threadIDResponse.FindAllStringSubmatch(r.imap("UID FETCH 1:* THREADID"), -1) {
			g[m[2]] = append(g[m[2]], copyKey(mailbox, m[1]))
		}
	}
	return g
}

func (r *mailReader) imapSearch(keys string) (found []string) {
	for _, mailbox := range modelMailboxes {
		r.imap("EXAMINE " + mailbox)
		uids := searchResponse.FindStringSubmatch(r.imap("UID SEARCH CHARSET UTF-8 " + keys))[1]
		for uid := range strings.FieldsSeq(uids) {
			found = append(found, copyKey(mailbox, uid))
		}
	}
	return found
}

func (r *mailReader) sql(query string) [][]any {
	r.t.Helper()
	answer, err := r.node.Post(harness.SQLRequest{Database: "mail", Dialect: "sqlite", Statements: []harness.SQLStatement{{SQL: query}}})
	if err != nil || answer.Error != nil {
		r.t.Fatalf("%s: %v %+v", query, err, answer.Error)
	}
	return answer.Results[0].Rows
}

func (r *mailReader) sqlSearch(condition string) (found []string) {
	for _, row := range r.sql("SELECT mailbox, uid FROM message WHERE " + condition) {
		found = append(found, copyKey(row[0], row[1]))
	}
	return found
}

func (r *mailReader) page(path string) string {
	r.t.Helper()
	status, text, _ := r.browser.Ask(path)
	if status != http.StatusOK {
		r.t.Fatalf("%s: status %d", path, status)
	}
	return text
}

// rowSelection finds the checkbox of a row. Its value names the message that the row opens, and then
// the others, by mailbox and ranges of UIDs: "7.2,7.3-9:12,8.1".
var rowSelection = regexp.MustCompile(`type="checkbox" name="sel" value="([^"]+)"`)

// webRows returns the messages in each row of all pages of a list. path ends in its query.
func (r *mailReader) webRows(path string) (rows [][]string) {
	for page, more := 1, true; more; page++ {
		text := r.page(path + "&page=" + strconv.Itoa(page))
		for _, m := range rowSelection.FindAllStringSubmatch(text, -1) {
			rows = append(rows, r.selected(m[1]))
		}
		more = strings.Contains(text, `rel="next"`)
	}
	return rows
}

func (r *mailReader) selected(value string) (keys []string) {
	for selection := range strings.SplitSeq(value, ",") {
		mailbox, ranges, _ := strings.Cut(selection, ".")
		for uids := range strings.SplitSeq(ranges, "-") {
			var first, last int
			fmt.Sscanf(uids, "%d:%d", &first, &last) // last stays 0 for a single UID
			for uid := first; uid <= max(first, last); uid++ {
				keys = append(keys, copyKey(r.names[mailbox], uid))
			}
		}
	}
	return keys
}

func (r *mailReader) webSearch(text string) [][]string {
	return r.webRows("/mail/search?q=" + url.QueryEscape(text))
}

// shownMessage finds the open and the folded messages of a conversation.
var shownMessage = regexp.MustCompile(
	`href="/mail/m/(\d+)/(\d+)/source"|class="folded" href="[^"]*show=(\d+)\.(\d+)`)

// webConversation returns the messages on the page of one, and so marks them as read.
func (r *mailReader) webConversation(c *modelCopy) (shown []string) {
	text := r.page("/mail/b/" + copyKey(r.ids[c.mailbox], c.uid))
	for _, m := range shownMessage.FindAllStringSubmatch(text, -1) {
		shown = append(shown, copyKey(r.names[m[1]+m[3]], m[2]+m[4]))
	}
	return shown
}
