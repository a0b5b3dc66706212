package jmap

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"encoding/json/jsontext"
	strict "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
)

// requestTimeout limits the method calls of one request together, without writing their responses.
const requestTimeout = 2 * time.Minute

// invocation is a method call or a response (RFC 8620 section 3.2).
type invocation struct {
	name, id  string
	arguments json.RawMessage
	implicit  bool
}

// request is a Request object and the state of its execution.
type request struct {
	server     *Server
	user       *User
	using      []string
	calls      []invocation
	createdIDs map[string]string

	digest    [sha256.Size]byte // of the calls and the creation ids that the client has sent
	position  int               // of the current call
	creations map[string]string // the keys of the records that the request has created, by id
	shared    map[any]any
	spent     time.Duration // in methods
	references
	out output
}

// ErrBrokenOff means that a part of a response has been written and the rest cannot be. The caller
// must close the connection, so that the response does not look complete.
var ErrBrokenOff = errors.New("the response broke off")

// Execute runs a Request object and writes the Response object, with the extra properties. After any
// error but [ErrBrokenOff], no method was called and nothing was written.
func (s *Server) Execute(ctx context.Context, u *User, body []byte, extra Record, w io.Writer) error {
	if err := jsonstream.Reserve(ctx, body); err != nil {
		return err
	}
	r := &request{server: s, user: u, out: output{w: w}, creations: map[string]string{}, shared: map[any]any{}}
	var err error
	if r.calls, err = r.parse(body); err != nil {
		return err
	}
	session, err := u.session()
	if err != nil {
		return err
	}
	response := Record{"sessionState": session["state"]}
	maps.Copy(response, extra)
	if r.createdIDs != nil {
		response["createdIds"] = r.createdIDs
	} else {
		r.createdIDs = map[string]string{}
	}
	r.runAll(ctx)
	if err := r.out.finish(response); err != nil {
		s.cfg.Logger.Info("a JMAP response broke off", "account", u.Account.ID, "error", err)
		return ErrBrokenOff
	}
	return nil
}

// runAll answers the calls until the output fails.
func (r *request) runAll(ctx context.Context) {
	r.references = findReferences(r.calls)
	r.digest = r.hash()
	for ; r.position < len(r.calls) && r.out.err == nil; r.position++ {
		kept := r.kept
		free := memory.Scope(ctx)
		r.run(ctx, r.calls[r.position])
		free()
		r.out.err = cmp.Or(r.out.err, memory.Reserve(ctx, int64(r.kept-kept)))
	}
}

// hash leaves out the call ids, which some clients number anew when they repeat a request.
func (r *request) hash() [sha256.Size]byte {
	h := sha256.New()
	fmt.Fprintf(h, "%q", r.createdIDs)
	for _, call := range r.calls {
		fmt.Fprintf(h, "%q", call.name)
		h.Write(call.arguments)
	}
	return [sha256.Size]byte(h.Sum(nil))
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
	case r.spent >= requestTimeout:
		err = context.DeadlineExceeded
	case ctx.Err() != nil:
		err = ctx.Err()
	default:
		call.arguments, err = r.resolveReferences(ctx, call.arguments)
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
	c := &Call{User: r.user, Implicit: call.implicit, ctx: ctx, request: r,
		capability: m.URI, arguments: call.arguments}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	timeout := time.AfterFunc(requestTimeout-r.spent, cancel)
	result, err := m.Methods[call.name](ctx, c)
	timeout.Stop()
	r.spent += time.Since(began)
	r.server.cfg.Observe(call.name, r.respond(call, result, err))
	for _, next := range c.next {
		next.id = call.id
		r.invoke(ctx, next)
	}
}

// respond writes the response to a call. It returns "ok" or the type of the error.
func (r *request) respond(call invocation, result any, err error) (outcome string) {
	if err == nil {
		err = r.write(call, result)
	}
	switch {
	case err == nil:
		return "ok"
	case r.out.err != nil:
		return "brokenOff"
	}
	e := r.server.methodError(err)
	call.name = "error"
	_ = r.write(call, e) // the output remembers its failure
	return e.Type
}

// write writes a response, and keeps what later calls refer to.
func (r *request) write(call invocation, result any) error {
	result, keep := r.watch(call, result)
	if get, ok := result.(*GetResponse); ok {
		result = jsonstream.Object(get.members)
	}
	err := r.out.add([]any{call.name, result, call.id})
	if err == nil {
		keep()
	}
	return err
}
