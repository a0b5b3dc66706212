package sql

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// subscriber follows the changes of a database as a browser does: when its stream ends
// it asks again, another node, with the number of the last event.
type subscriber struct {
	c       *harness.Cluster
	streams int // that it has had
	last    string
	events  []string // their ids
	words   []string // that were inserted, in order
}

// follow reads events of one stream after the other until done says so.
func (s *subscriber) follow(ctx context.Context, first, most int, done func(words int) bool) error {
	for n := first; !done(len(s.words)); n++ {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("after %d events of %d streams: %w", len(s.events), s.streams, err)
		}
		if err := s.stream(ctx, s.c.Nodes[n%len(s.c.Nodes)], most, done); err != nil {
			return err
		}
	}
	return nil
}

// stream reads at most so many events of a node's; that the node is gone, or has no leader, is no error.
func (s *subscriber) stream(ctx context.Context, n *harness.Node, most int, done func(int) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Listen["http"]+"/api/v1/databases/shop/changes", nil)
	if err != nil {
		return err
	}
	r.SetBasicAuth("admin@"+domain, password)
	r.Header.Set("Last-Event-ID", s.last)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		time.Sleep(10 * time.Millisecond)
		return nil
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK:
	case http.StatusServiceUnavailable: // it has only just begun, or has no leader
		time.Sleep(10 * time.Millisecond)
		return nil
	default:
		return fmt.Errorf("after version %s: %s", s.last, answer.Status)
	}
	s.streams++
	id, lines := "", bufio.NewScanner(answer.Body)
	for lines.Buffer(nil, 1<<20); !done(len(s.words)) && lines.Scan(); {
		field, value, _ := strings.Cut(lines.Text(), ": ")
		switch {
		case field == "id":
			id = value
		case field == "event" && value != "commit":
			return fmt.Errorf("event %s after version %s", value, s.last)
		case field == "data":
			if err := s.take(id, value); err != nil {
				return err
			}
			if most--; most == 0 {
				return nil
			}
		}
	}
	return nil
}

func (s *subscriber) take(id, data string) error {
	var event struct {
		Version json.Number
		Rows    []struct {
			Op  string
			Row struct{ Word string }
		}
	}
	if err := json.Unmarshal([]byte(data), &event); err != nil || event.Version.String() != id {
		return fmt.Errorf("event %s is %s: %v", id, data, err)
	}
	for _, r := range event.Rows {
		s.words = append(s.words, r.Row.Word)
	}
	s.events, s.last = append(s.events, id), id
	return nil
}

// TestFeedThroughTheDeathOfTheLeader has subscribers on every node, and one that goes from
// node to node every few events, while clients write and the leader is killed. Each sees every
// version once and in order, and with them every change that was acknowledged.
func TestFeedThroughTheDeathOfTheLeader(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE entry (word TEXT PRIMARY KEY)")
	c.Nodes[0].Command("", "database", "feed", "shop", "on")
	var from struct{ Version json.Number }
	if err := json.Unmarshal(c.Nodes[0].Command("", "database", "feed", "shop", "on", "--json"), &from); err != nil {
		t.Fatal(err)
	}
	c.Settle()

	var acknowledged sync.Map
	var written atomic.Int64
	var stop atomic.Bool
	var writers, readers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; !stop.Load(); i++ {
				word := fmt.Sprintf("%d-%d", w, i)
				if a, err := c.Nodes[(w+i)%3].SQL(fmt.Sprintf("INSERT INTO entry VALUES ('%s')", word)); err == nil && a.Error == nil {
					acknowledged.Store(word, true)
					written.Add(1)
				}
				time.Sleep(5 * time.Millisecond) // the death counts, not the number
			}
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), 4*patience)
	defer cancel()
	var total atomic.Int64 // rows in the end; 0: not known yet
	done := func(words int) bool { return total.Load() > 0 && int64(words) >= total.Load() }
	all := make([]*subscriber, 4)
	for i := range all {
		all[i] = &subscriber{c: c, last: from.Version.String()}
		most := 0
		if i == 3 {
			most = 5
		}
		readers.Go(func() {
			if err := all[i].follow(ctx, i, most, done); err != nil {
				t.Errorf("subscriber %d: %v", i, err)
			}
		})
	}
	reach := func(count int64) {
		t.Helper()
		await.True(t, fmt.Sprint(count, " rows"), func() bool { return written.Load() >= count })
	}
	reach(60)
	leader := c.Leader()
	leader.Kill()
	reach(written.Load() + 60)
	leader.Start()
	reach(written.Load() + 30)
	stop.Store(true)
	writers.Wait()
	c.Settle()
	rows := c.Nodes[0].MustSQL("SELECT word FROM entry")
	total.Store(int64(len(rows)))
	c.Nodes[0].MustSQL("INSERT INTO entry VALUES ('last')") // wakes those who have seen all
	readers.Wait()

	for i, s := range all {
		times := map[string]int{}
		for _, word := range s.words {
			times[word]++
		}
		for _, row := range rows {
			if times[row[0].(string)] != 1 {
				t.Errorf("subscriber %d saw %v %d times", i, row[0], times[row[0].(string)])
			}
		}
		acknowledged.Range(func(word, _ any) bool {
			if times[word.(string)] != 1 {
				t.Errorf("subscriber %d saw %v, which was acknowledged, %d times", i, word, times[word.(string)])
			}
			return true
		})
		first, _ := from.Version.Int64()
		for at, id := range s.events {
			if id != fmt.Sprint(first+int64(at)+1) {
				t.Errorf("subscriber %d: event %d is version %s, of those after %d", i, at, id, first)
				break
			}
		}
		t.Logf("subscriber %d: %d rows in %d events of %d streams", i, len(s.words), len(s.events), s.streams)
	}
}
