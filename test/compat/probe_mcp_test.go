package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// mcp calls a method at /mcp with the user's password as the token, and returns its result.
func (p *probe) mcp(method, params string) json.RawMessage {
	p.header = http.Header{
		"Authorization": {"Bearer " + p.password},
		"Content-Type":  {"application/json"},
		"Accept":        {"application/json, text/event-stream"},
	}
	status, body := p.fetch(fmt.Sprintf(`POST /mcp {"jsonrpc":"2.0","id":1,"method":%q,"params":%s}`, method, params))

	var answer struct{ Result json.RawMessage }
	if json.Unmarshal(body, &answer) != nil || answer.Result == nil {
		p.t.Fatalf("%s %s = %s %s, want a result", method, params, status, body)
	}
	return answer.Result
}

// tools lists the tools of an assistant, and the types of their arguments.
func (p *probe) tools(string) (facts []string) {
	type tool struct {
		Name        string
		Annotations struct{ ReadOnlyHint bool }
		InputSchema struct {
			Properties map[string]struct{ Type any }
		}
	}

	for _, t := range decode[struct{ Tools []tool }](p.t, p.mcp("tools/list", "{}")).Tools {
		facts = append(facts, fmt.Sprintf("%s only reads: %t", t.Name, t.Annotations.ReadOnlyHint))
		for name, argument := range t.InputSchema.Properties {
			facts = append(facts, fmt.Sprintf("%s takes %s %v", t.Name, name, argument.Type))
		}
	}
	return facts
}

// tool calls "NAME ARGUMENTS", and returns the values of the result.
func (p *probe) tool(line string) []string {
	type result struct {
		IsError           bool
		StructuredContent json.RawMessage
	}

	name, arguments, _ := strings.Cut(line, " ")
	got := decode[result](p.t, p.mcp("tools/call", fmt.Sprintf(`{"name":%q,"arguments":%s}`, name, arguments)))
	if got.IsError {
		return []string{"refused"}
	}
	return jsonFacts(got.StructuredContent, leafValue)
}
