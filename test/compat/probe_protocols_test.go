package compat

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"trivet/test/internal/harness"
)

// jmap calls "METHOD ARGUMENTS" in the user's account. New states may have any form, and are no facts.
func (p *probe) jmap(line string) []string {
	var session struct {
		Capabilities    map[string]any
		PrimaryAccounts map[string]string
	}
	_, body := p.fetch("GET /.well-known/jmap")
	p.must(json.Unmarshal(body, &session))

	method, text, _ := strings.Cut(line, " ")
	args := map[string]any{"accountId": session.PrimaryAccounts["urn:ietf:params:jmap:mail"]}
	p.must(json.Unmarshal([]byte(text), &args))
	request, err := json.Marshal(map[string]any{"using": slices.Collect(maps.Keys(session.Capabilities)),
		"methodCalls": [][]any{{method, args, "0"}}})
	p.must(err)
	p.setHeader("Content-Type: application/json")
	_, body = p.fetch("POST /jmap/api " + string(request))
	return jsonFacts(body, func(path string, leaf any) string {
		path, isResult := strings.CutPrefix(path, ".methodResponses[0][1]")
		if !isResult || path == ".state" || path == ".newState" {
			return ""
		}
		return leafValue(path, leaf)
	})
}

// converse sends commands to a listener at once, and returns all lines until the server hangs up.
func (p *probe) converse(listener string, commands ...string) (lines []string) {
	conn, err := harness.Dial(p.node.At(listener), patience)
	p.must(err)
	defer conn.Close()
	p.must(conn.SetDeadline(time.Now().Add(patience)))
	text := textproto.NewConn(conn)
	p.must(text.PrintfLine("%s", strings.Join(commands, "\r\n")))
	for {
		line, err := text.ReadLine()
		if err != nil {
			return lines
		}
		lines = append(lines, line)
	}
}

// pop3 returns the lines of the response to a command.
func (p *probe) pop3(command string) []string {
	return slices.DeleteFunc(p.converse("pop3", "USER "+p.user, "PASS "+p.password, command, "QUIT"),
		func(line string) bool { return line == "." || strings.HasPrefix(line, "+OK") })
}

// sieve returns the lines of the response to a ManageSieve command, and a fact for each extension.
func (p *probe) sieve(command string) (facts []string) {
	login := base64.StdEncoding.EncodeToString([]byte("\x00" + p.user + "\x00" + p.password))
	greeted := false
	for _, line := range p.converse("sieve", `AUTHENTICATE "PLAIN" "`+login+`"`, command, "LOGOUT") {
		switch extensions, isList := strings.CutPrefix(line, `"SIEVE" `); {
		case strings.HasPrefix(line, "OK"):
			greeted = true
		case !greeted || line == "":
		case isList:
			facts = append(facts, strings.Fields(strings.Trim(extensions, `"`))...)
		default:
			facts = append(facts, line)
		}
	}
	return facts
}
