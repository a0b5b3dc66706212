package mailbody

import "strings"

// Unflow joins the lines of each format=flowed paragraph (RFC 3676). If delSp is set, the trailing
// space of a soft line break is removed.
func Unflow(text string, delSp bool) string {
	var b strings.Builder
	open := -1 // quote depth of the unfinished paragraph
	for line := range strings.Lines(text) {
		unquoted := strings.TrimLeft(line, ">")
		depth := len(line) - len(unquoted)
		content := strings.TrimPrefix(strings.TrimRight(unquoted, "\r\n"), " ")
		signature := content == "-- "
		if open >= 0 && (depth != open || signature) {
			b.WriteByte('\n')
			open = -1
		}
		if open < 0 && (depth > 0 || strings.HasPrefix(content, ">")) {
			b.WriteString(line[:depth] + " ")
		}
		open = depth
		if signature || !strings.HasSuffix(content, " ") {
			content, open = content+"\n", -1
		} else if delSp {
			content = content[:len(content)-1]
		}
		b.WriteString(content)
	}
	return b.String()
}
