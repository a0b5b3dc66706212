package admin

import "time"

// jobActions are the forms that control background jobs.
var jobActions = map[string]action{
	"errand-stop": {op: "errand.stop", input: func(_ *call, f form) (any, error) {
		return f.overlay(object{}, object{"began": f.text("began")}), nil
	}},
}

// job describes the node's running or most recent background job, and its result.
type job[T any] struct {
	Subject      string
	Began, Ended time.Time
	Done, Of     int64
	Error        string
	Result       T
}

// Well reports whether the job finished without an error.
func (j job[T]) Well() bool { return !j.Ended.IsZero() && j.Error == "" }

// Runs reports whether the job is still running.
func (j job[T]) Runs() bool { return !j.Began.IsZero() && j.Ended.IsZero() }
