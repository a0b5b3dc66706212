package pgwire

import (
	"strings"
	"testing"
)

func TestMailTimesInAuto(t *testing.T) {
	t.Parallel()
	f, shop, _ := withMail(t, "auto")
	mail := must(f.connect("ann", "mail", "options=-cmail.dialect=auto"))
	defer mail.Close(t.Context())

	for _, source := range []string{
		"received AS at FROM mail.my_email", "max(received) + interval '1 day' AS at FROM mail.message",
		"date_trunc('hour', coalesce(sent, received)) AS at FROM mail.message",
		"received AT TIME ZONE 'UTC' AS at FROM mail.message", "received AT TIME ZONE 'Etc/UTC' AS at FROM mail.message",
		"first AS at FROM mail.thread", "last AS at FROM mail.thread",
	} {
		for _, zones := range []string{"'Asia/Bangkok'", "'UTC' AT TIME ZONE 'Asia/Bangkok'"} {
			if strings.Contains(source, "UTC") && strings.Contains(zones, "UTC") {
				continue
			}
			sql := "SELECT unixepoch(at AT TIME ZONE " + zones + ") - unixepoch(at) FROM (SELECT " + source + ") m LIMIT 1"
			expectValues(t, shop, [][2]string{{sql, "25200"}})
			expectValues(t, mail, [][2]string{{strings.ReplaceAll(sql, "mail.", ""), "25200"}})
		}
	}

	expectValues(t, mail, [][2]string{
		{"SELECT received AT TIME ZONE trim('Asia/Tokyo') FROM message", "0A000"},
		{"SELECT received AT TIME ZONE 'UTC' AT TIME ZONE trim('Asia/Tokyo') > received FROM message", "t"},
		{"SELECT last - first FROM thread LIMIT 1", "00:00:00"},
		{"SELECT count(*) FROM thread WHERE last + interval '3 hours' - first > interval '1 hour'", "2"},
		{"SELECT pg_typeof(first) FROM thread LIMIT 1", "text"},
		{"SELECT pg_typeof(received) FROM message LIMIT 1", "timestamp without time zone"},
	})
}
