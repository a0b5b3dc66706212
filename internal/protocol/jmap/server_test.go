package jmap_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
)

// 8620 1.2, 2, 2.2
func TestSession(t *testing.T) {
	f := newFixture(t)
	f.Vars["url"] = f.URL
	session := f.Ann.Session().Want(`{"username": "ann@example.org", "state": "{{state}}",
		"capabilities": {"urn:todo": {}, "urn:ietf:params:jmap:core": {"maxSizeUpload": "*",
			"maxConcurrentUpload": "*", "maxSizeRequest": "*", "maxConcurrentRequests": "*",
			"maxCallsInRequest": "*", "maxObjectsInGet": "*", "maxObjectsInSet": "*", "collationAlgorithms": "*"}},
		"accounts": {
			"{{ann}}": {"isPersonal": true, "isReadOnly": false, "accountCapabilities": {"urn:own": {"limit": 1}}},
			"{{bob}}": {"name": "bob@example.org", "isPersonal": false, "isReadOnly": true,
				"accountCapabilities": {"urn:todo": {}, "*": "-"}}},
		"primaryAccounts": {"urn:todo": "{{ann}}", "urn:own": "{{ann}}", "*": "-"},
		"apiUrl": "{{url}}/jmap/api", "uploadUrl": "{{url}}/jmap/upload/{accountId}",
		"downloadUrl": "{{url}}/jmap/download/{accountId}/{blobId}/{name}?type={type}",
		"eventSourceUrl": "{{url}}/jmap/events?types={types}&closeafter={closeafter}&ping={ping}"}`)
	if !strings.Contains(session.Header.Get("Cache-Control"), "no-store") || !jmap.ValidID(f.Vars["ann"]) {
		t.Errorf("header %v, id %s", session.Header, f.Vars["ann"])
	}
	f.Ann.Post(200, `{"using": [], "methodCalls": []}`).Want(`{"sessionState": "{{state}}"}`)
	f.Bob.Session().Want(`{"state": "!{{state}}"}`)
}

// 8620 1.5, 1.8, 3.1, 3.3, 3.4, 3.6.1, 8.4
func TestRequests(t *testing.T) {
	f := newFixture(t)
	for request, kind := range map[string]string{
		`{`: "notJSON", `{"using": [], "using": []}`: "notJSON", "\"\xff\"": "notJSON", `"\ud800"`: "notJSON",
		strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000): "notJSON",
		`[]`: "notRequest", `{"using": []}`: "notRequest", `{"methodCalls": []}`: "notRequest",
		`{"using": [], "methodCalls": [["Core/echo", {}]]}`:        "notRequest",
		`{"using": [], "methodCalls": [["Core/echo", null, "a"]]}`: "notRequest",
		`{"using": [], "methodCalls": [["Core/echo", {}, 1]]}`:     "notRequest",
		`{"using": [], "methodCalls": [null]}`:                     "notRequest",
		`{"using": ["urn:other"], "methodCalls": []}`:              "unknownCapability",
	} {
		f.Ann.Post(400, request).Want(`{"status": 400, "type": "urn:ietf:params:jmap:error:` + kind + `"}`)
	}
	f.Ann.Do(400, "POST", jmap.APIPath, `{"using": [], "methodCalls": []}`, "Content-Type: text/plain").
		Want(`{"type": "urn:ietf:params:jmap:error:notJSON"}`)
	reply := f.Ann.Post(200, `{"future": 1, "using": [], "methodCalls": [["Todo/get", {}, "\"é\u0001"]]}`).
		Want(`{"methodResponses": [["error", {"type": "unknownMethod"}, "\"é\u0001"]], "createdIds": "-"}`)
	if got := reply.Header.Get("Content-Type"); got != "application/json" {
		t.Errorf("Content-Type %s", got)
	}
	f.Ann.Post(200, `{"using": ["urn:todo"], "createdIds": {"old": "T1"}, "methodCalls": [
		["Todo/set", {"accountId": "{{ann}}", "create": {"a": {}, "b": {"parent": "#old"}}}, "0"]]}`).
		Want(`{"createdIds": {"old": "T1", "a": "T1", "b": "T2"}}`)
}

// 8620 2, 3.6.1, 5.1, 5.3, 8.5
func TestLimits(t *testing.T) {
	f := newFixture(t)
	list := func(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	calls := func(n int) string { return `{"using": [], "methodCalls": ` + list(`["a", {}, "0"]`, n) + "}" }
	f.Ann.Post(200, calls(jmap.MaxCallsInRequest))
	f.Ann.Post(400, calls(jmap.MaxCallsInRequest+1)).
		Want(`{"type": "urn:ietf:params:jmap:error:limit", "limit": "maxCallsInRequest"}`)
	f.Ann.Post(400, strings.Repeat(" ", jmap.MaxSizeRequest+1)).Want(`{"limit": "maxSizeRequest"}`)
	const tooLarge = `{"type": "requestTooLarge"}`
	f.Ann.Call(`Todo/get {"accountId": "{{ann}}", "ids": ` + list(`"a"`, jmap.MaxObjectsInGet+1) + "}").Want(tooLarge)
	f.Ann.Call(`Todo/set {"accountId": "{{ann}}", "create": {"a": {}}, "destroy": ` +
		list(`"a"`, jmap.MaxObjectsInSet) + "}").Want(tooLarge)
	f.Ann.Call(`Todo/query {"accountId": "{{ann}}", "filter": {"operator": "OR", "conditions": ` +
		list("{}", 300) + "}}").Want(`{"type": "unsupportedFilter"}`)

	multiplying := `Core/echo {"end": 0`
	for i := range 101 {
		multiplying += fmt.Sprintf(`, "#a%d": {"resultOf": "0", "name": "Core/echo", "path": ""}`, i)
	}
	f.Ann.Calls(`Core/echo {"a": "`+strings.Repeat("x", 100_000)+`"}`, multiplying+"}").
		Want(`["*", ["error", ` + tooLarge + `, "1"]]`)
}

// 8620 3.6.1
func TestConcurrentRequests(t *testing.T) {
	f := newFixture(t)
	const request = `{"using": [], "methodCalls": []}`
	var release func()
	for range jmap.MaxConcurrentRequests {
		release, _ = f.Server.Count(&jmap.User{Account: f.Ann.Account})
	}
	f.Ann.Post(429, request).Want(`{"limit": "maxConcurrentRequests"}`)
	f.Bob.Post(200, request)
	release()
	f.Ann.Post(200, request)
}

// scopeIssuer takes the name of a scope as Ann's token for it.
type scopeIssuer struct{}

func (scopeIssuer) OpenIssuer(context.Context) string { return "https://example.org" }

func (scopeIssuer) OwnToken(_ context.Context, token string) (auth.Voucher, bool, error) {
	return auth.Voucher{Address: "ann@example.org", Scope: token}, token != "forged", nil
}

// 8620 1.7, 8.1, 8.2
func TestAuthentication(t *testing.T) {
	f := jmaptest.New(t, func(c *auth.Config) { c.Issuer = scopeIssuer{} })
	addTodos(f)
	session := func(status int, fields ...string) jmaptest.Reply {
		t.Helper()
		return f.Ann.Do(status, "GET", jmap.SessionPath, "", fields...)
	}
	offered := session(401, "Authorization: ").Header.Values("WWW-Authenticate")
	toPages := session(401, "Authorization: ", "Origin: https://app.test").Header.Values("WWW-Authenticate")
	if len(offered) != 2 || !strings.Contains(offered[1], "resource_metadata") || !slices.Equal(toPages, offered[1:]) {
		t.Errorf("challenges %q, and to pages %q", offered, toPages)
	}
	const bearer = "Authorization: Bearer "
	session(200, bearer+oauth.APIToken("bob@example.org", jmaptest.Password)).Want(`{"username": "bob@example.org"}`)
	session(401, bearer+oauth.APIToken("bob@example.org", "wrong"))
	session(401, bearer+"forged")
	session(403, bearer+"calendars")
	session(200, bearer+"mail").Want(`{"capabilities": {"urn:todo": {}}}`)
	session(200, bearer+"contacts").Want(`{"capabilities": {"urn:todo": "-"}, "accounts": {"{{bob}}": "-"}}`)

	plain, w := httptest.NewRequest("GET", jmap.SessionPath, nil), httptest.NewRecorder()
	plain.Header.Set("Authorization", f.Ann.Authorization)
	f.Server.ServeHTTP(w, plain)
	if w.Code != 403 {
		t.Errorf("without TLS: status %d", w.Code)
	}
	cors := f.Ann.Do(204, "OPTIONS", jmap.APIPath, "", "Authorization: ").Header
	if cors.Get("Access-Control-Allow-Origin") != "*" || cors.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("preflight: %v", cors)
	}
	f.Ann.Authorization = "Bearer contacts"
	f.Ann.Call(`Todo/get {"accountId": "{{ann}}"}`).Want(`{"type": "unknownMethod"}`)
}

func TestUnavailable(t *testing.T) {
	f := newFixture(t)
	f.CutOff.Store(true)
	f.Ann.Do(503, "GET", jmap.SessionPath, "")
}

func FuzzRequest(f *testing.F) {
	fixture := newFixture(f)
	u, err := fixture.Server.User(f.Context(), auth.Identity{AccountID: fixture.Ann.Account.ID}, "")
	fixture.Must(err)
	f.Add(fixture.Vars.Expand(`{"using": ["urn:todo"], "methodCalls": [
		["Todo/set", {"accountId": "{{ann}}", "create": {"a": {"extra": {}}}, "update": {"#a": {"extra/a": 1}}, "destroy": ["#a"]}, "0"],
		["Todo/query", {"accountId": "{{ann}}", "filter": {"operator": "OR", "conditions": [{}]}, "position": -1}, "1"],
		["Todo/get", {"accountId": "{{ann}}", "#ids": {"resultOf": "1", "name": "Todo/query", "path": "/ids/*"}}, "2"]]}`))
	f.Fuzz(func(t *testing.T, request string) {
		var response bytes.Buffer
		if err := fixture.Server.Execute(t.Context(), u, []byte(request), nil, &response); err == nil && !json.Valid(response.Bytes()) {
			t.Errorf("invalid response %s", &response)
		}
	})
}
