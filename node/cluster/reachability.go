package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	"trivet/node/config"
)

// dialTimeout is how long a connection attempt may go unanswered before its port counts as blocked.
// It allows for two retransmissions.
const dialTimeout = 4 * time.Second

// unreachableError reports a failed connection attempt, and names the port to open.
type unreachableError struct {
	address string
	cause   error
}

func (e *unreachableError) Error() string {
	host, port, _ := net.SplitHostPort(e.address)
	why := e.cause.Error()
	if timeout, is := errors.AsType[net.Error](e.cause); is && timeout.Timeout() {
		why = "no answer"
	} else if errors.Is(e.cause, syscall.ECONNREFUSED) {
		why = "refused, or nothing listens there"
	}
	return fmt.Sprintf("cannot connect to %s (%s): check that the firewall of %s allows TCP port %s",
		e.address, why, host, port)
}

func dialNode(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, &unreachableError{address, err}
	}
	return conn, nil
}

// callBackRequest asks a node to connect to a joining machine, which greets with a random text.
type callBackRequest struct {
	Secret   []byte `json:"secret"`
	Address  string `json:"address"`
	Greeting string `json:"greeting"`
}

// callBack connects to the holder of an invitation, and returns what went wrong, or "". It sends
// nothing on that connection.
func (m *Membership) callBack(r *http.Request, in callBackRequest) (problem string, err error) {
	if err := m.checkInvited(r.Context(), in.Secret); err != nil {
		return "", err
	}
	conn, err := dialNode(r.Context(), "tcp", in.Address)
	if err != nil {
		return err.Error(), nil
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	got, _ := io.ReadAll(io.LimitReader(conn, int64(len(in.Greeting)))) // an error leaves it short
	if string(got) != in.Greeting {
		return "finds another program or machine at " + in.Address, nil
	}
	return "", nil
}

// checkReachable checks that this machine reaches each member, and that each reaches the cluster
// port of s. It returns a text for each check that failed or could not be made.
func checkReachable(ctx context.Context, t Token, s config.Settings, members []string) (problems []string) {
	l, err := net.Listen("tcp", s.Listen[config.ListenCluster])
	if err != nil {
		return []string{"reachability was not checked: " + err.Error()}
	}
	defer l.Close()
	request := callBackRequest{t.secret[:], s.AdvertisedAddress(l.Addr()), rand.Text()}
	go greet(l, request.Greeting)
	for _, member := range members {
		var problem string
		err := clusterAsk(ctx, joinTLS(t.authority), member, pathCallBack, request, &problem)
		switch _, unreachable := errors.AsType[*unreachableError](err); {
		case unreachable:
			problems = append(problems, err.Error())
		case err != nil:
			problems = append(problems, fmt.Sprintf("reachability from %s was not checked: %v", member, err))
		case problem != "":
			problems = append(problems, fmt.Sprintf("the node at %s %s; if this machine has "+
				"another address, give it in the setting cluster-address", member, problem))
		}
	}
	return problems
}

// greet writes greeting to each connection until l is closed.
func greet(l net.Listener, greeting string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		_, _ = io.WriteString(conn, greeting) // the other side reports a failure
		conn.Close()
	}
}
