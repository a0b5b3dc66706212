package admin

import (
	"strconv"
	"time"

	"trivet/storage"
)

// queueActions are the forms that change queued recipients.
var queueActions = map[string]action{
	"queue-retry": queueAction(storage.QueueRetry, ""),
	"queue-hold":  queueAction(storage.QueueHold, ""),
	"queue-drop":  queueAction(storage.QueueDrop, "admin.sure-drop"),
	"queue-erase": queueAction(storage.QueueErase, "admin.sure-erase"),
}

// queueAction returns an action that applies change to the selected recipients, or to all that
// match the page's filter, including those on later pages, but none that was queued after the page was shown.
func queueAction(change storage.QueueChange, sure string) action {
	input := func(c *call, f form) (any, error) {
		if f.on("all") {
			filter, err := c.queueFilter()
			filter.After, filter.Limit = 0, 0
			return object{"change": change, "filter": filter, "until": f.text("all")}, err
		}
		if len(f.Values["id"]) == 0 {
			return nil, invalid("admin.form-pick")
		}
		return c.narrowed(object{"change": change, "ids": f.Values["id"]}), nil
	}
	return action{op: "queue.change", sure: sure, narrowed: true, input: input}
}

// narrowed confines an operation to the domains of the visitor.
func (c *call) narrowed(in object) object {
	if !c.scope.all {
		in["within"] = c.scope.within()
	}
	return in
}

// queueFilter builds a queue filter from the URL's parameters.
func (c *call) queueFilter() (storage.QueueFilter, error) {
	f := storage.QueueFilter{Address: c.query("address"), Sender: c.query("sender"), MaybeDuplicate: c.query("maybe_duplicate") != "", Limit: queueRows}
	f.Within = c.scope.within()
	var err error
	if domain := c.query("domain"); domain != "" {
		if f.Domain, err = storage.CanonicalDomain(domain); err != nil {
			return f, err
		}
	}
	if state := c.query("state"); state != "" {
		f.State = new(storage.QueueState)
		if err := f.State.UnmarshalText([]byte(state)); err != nil {
			return f, invalid("admin.form-choice", state)
		}
	}
	if after := c.query("after"); after != "" {
		if f.After, err = strconv.ParseInt(after, 10, 64); err != nil {
			return f, invalid("admin.form-number", after)
		}
	}
	return f, nil
}

type queuePage struct {
	Totals     storage.QueueTotals
	Recipients []storage.QueueEntry
	Next       int64
	State      string
	Filtered   bool
	Shown      string // the time, in RFC 3339
}

const queueRows = 100

func loadQueue(c *call) (any, error) {
	p := queuePage{State: c.query("state"), Shown: c.now.Format(time.RFC3339Nano)}
	f, err := c.queueFilter()
	if err != nil {
		return nil, err
	}
	p.Filtered = f.Address+f.Sender+f.Domain+p.State != "" || f.MaybeDuplicate
	return &p, c.ask("queue.list", f, &p)
}

// Query returns a URL parameter, to fill in a filter field.
func (v view) Query(name string) string { return v.query(name) }
