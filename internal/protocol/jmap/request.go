package jmap

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	strict "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// requestTimeout limits the method calls of one request together.
const requestTimeout = 2 * time.Minute

// invocation is a method call or a response (RFC 8620 section 3.2).
type invocation struct {
	name, id  string
	arguments json.RawMessage
	tree      any // the decoded arguments, once a reference has needed them
}

// request is a Request object and the state of its execution.
type request struct {
	server     *Server
	user       *User
	using      []string
	createdIDs map[string]string
	responses  []invocation
	size       int // of the responses
	referenced int // bytes and steps that references have cost
}

// Execute runs a Request object and returns the Response object, with the extra properties. It
// fails only if no method was called.
func (s *Server) Execute(ctx context.Context, u *User, body []byte, extra Record) ([]byte, error) {
	r := &request{server: s, user: u}
	calls, err := r.parse(body)
	if err != nil {
		return nil, err
	}
	session, err := u.session()
	if err != nil {
		return nil, err
	}
	response := Record{"sessionState": session["state"]}
	maps.Copy(response, extra)
	if r.createdIDs != nil {
		response["createdIds"] = r.createdIDs
	} else {
		r.createdIDs = map[string]string{}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for _, call := range calls {
		r.run(ctx, call)
	}
	return r.encode(response)
}

func (r *request) parse(body []byte) ([]invocation, error) {
	if !jsontext.Value(body).IsValid() {
		return nil, RequestError("notJSON", "the request is not valid I-JSON (RFC 7493)")
	}
	var object struct {
		Using       []string             `json:"using"`
		MethodCalls [][3]json.RawMessage `json:"methodCalls"`
		CreatedIDs  map[string]string    `json:"createdIds"`
	}
	if strict.Unmarshal(body, &object) != nil || object.Using == nil || object.MethodCalls == nil {
		return nil, errNotRequest
	}
	if len(object.MethodCalls) > MaxCallsInRequest {
		return nil, LimitError(http.StatusBadRequest, "maxCallsInRequest", MaxCallsInRequest)
	}
	for _, uri := range object.Using {
		if r.user.capabilities[uri] == nil {
			return nil, RequestError("unknownCapability",
				fmt.Sprintf("%.200q is not among the capabilities of the session", uri))
		}
	}
	slices.Sort(object.Using)
	r.using, r.createdIDs = slices.Compact(object.Using), object.CreatedIDs
	return parseCalls(object.MethodCalls)
}

var errNotRequest = RequestError("notRequest",
	`a request needs "using", a list of strings, and "methodCalls", a list of [name, arguments, id]`)

func parseCalls(tuples [][3]json.RawMessage) (calls []invocation, _ error) {
	for _, t := range tuples {
		var name, id *string
		if Unmarshal(t[0], &name) != nil || Unmarshal(t[2], &id) != nil || name == nil || id == nil ||
			jsontext.Value(t[1]).Kind() != '{' {
			return nil, errNotRequest
		}
		calls = append(calls, invocation{name: *name, id: *id, arguments: t[1]})
	}
	return calls, nil
}

// run answers a call of the client.
func (r *request) run(ctx context.Context, call invocation) {
	var err error
	switch m := r.server.methods[call.name]; {
	case m == nil || !r.user.Allows(m.Scope):
		err = Errorf("unknownMethod", "there is no method %.100q", call.name)
	case !slices.Contains(r.using, m.URI):
		err = Errorf("unknownMethod", `%s needs %q in "using"`, call.name, m.URI)
	case r.size > MaxSizeResponse:
		err = Errorf("requestTooLarge", "the response is full; repeat this call in another request")
	case ctx.Err() != nil:
		err = ctx.Err()
	default:
		call.arguments, err = r.resolveReferences(call.arguments)
	}
	if err != nil {
		r.respond(call, nil, err)
		return
	}
	r.invoke(ctx, call)
}

// invoke runs a method, and then the implicit calls that it asks for.
func (r *request) invoke(ctx context.Context, call invocation) {
	m := r.server.methods[call.name]
	c := &Call{User: r.user, request: r, capability: m.URI, arguments: call.arguments}
	result, err := m.Methods[call.name](ctx, c)
	r.server.cfg.Observe(call.name, r.respond(call, result, err))
	for _, next := range c.implicit {
		next.id = call.id
		r.invoke(ctx, next)
	}
}

// respond adds the response to a call. It returns "ok" or the type of the error.
func (r *request) respond(call invocation, result any, err error) (outcome string) {
	if outcome = "ok"; err == nil {
		call.arguments, err = marshal(result)
	}
	if err != nil {
		e := r.server.methodError(err)
		call.arguments, _ = marshal(e) // an error holds only strings and numbers
		call.name, outcome = "error", e.Type
	}
	r.responses = append(r.responses, call)
	r.size += len(call.arguments)
	return outcome
}

// encode joins the responses, which are encoded already, with the other properties.
func (r *request) encode(others Record) ([]byte, error) {
	rest, err := marshal(others)
	if err != nil {
		return nil, err
	}
	b := append(make([]byte, 0, r.size+1024), `{"methodResponses":[`...)
	for i, response := range r.responses {
		if i > 0 {
			b = append(b, ',')
		}
		id, _ := marshal(response.id) // a string
		b = append(fmt.Appendf(b, "[%q,", response.name), response.arguments...)
		b = fmt.Appendf(b, ",%s]", id)
	}
	return append(append(b, "],"...), rest[1:]...), nil
}
