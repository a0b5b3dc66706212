package part

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"trivet/internal/feature/gate/state"
	"trivet/node/replica"
	"trivet/raft"
)

const (
	pathReport = "/gate"
	maxReport  = 4 << 10 // bytes
)

// report describes a node's gate to another node.
type report struct {
	Time     time.Time `json:"time"`
	Jumped   bool      `json:"jumped"`
	Inactive bool      `json:"inactive"`
}

func (p *part) serveReport(w http.ResponseWriter, _ *http.Request) {
	clock := p.Gate.Clock.Status()
	own := report{clock.Time, clock.Jumped, p.Gate.Mode() != state.Active}
	_ = json.NewEncoder(w).Encode(own) // fails only if the other node is gone
}

// poll counts the other voters.
type poll struct {
	quorum            int // how many make a majority with this node
	originals, copies int // those that answered
}

// askVoters asks the other voters for their reports, and passes their times to the clock.
func (p *part) askVoters(ctx context.Context) (result poll, err error) {
	members, err := p.Raft.Members(ctx)
	if err != nil {
		return result, err
	}
	var ids []string
	for _, m := range members {
		if m.ID != p.ID() && m.Role != raft.RoleLearner {
			ids = append(ids, m.ID)
		}
	}
	reports := make([]*report, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() {
			if r, err := p.ask(ctx, id); err == nil { // other checks report a silent node
				p.Gate.Clock.NotePeer(id, r.Time, r.Jumped)
				reports[i] = &r
			}
		})
	}
	asking.Wait()
	for _, r := range reports {
		switch {
		case r == nil:
		case r.Inactive:
			result.copies++
		default:
			result.originals++
		}
	}
	result.quorum = (len(ids) + 1) / 2
	p.Gate.Clock.SetVoters(ids, result.quorum)
	return result, nil
}

func (p *part) ask(ctx context.Context, id string) (r report, err error) {
	client := p.Raft.Client()
	if client == nil {
		return r, raft.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, replica.StatusTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.Raft.PeerURL(id, pathReport), nil)
	if err != nil {
		return r, err
	}
	response, err := client.Do(request)
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		err = json.NewDecoder(io.LimitReader(response.Body, maxReport)).Decode(&r)
	case http.StatusNotFound: // a release without a gate
		r.Time, err = http.ParseTime(response.Header.Get("Date"))
	default:
		err = raft.ErrUnavailable
	}
	return r, err
}
