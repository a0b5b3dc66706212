package privacy

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"

	"trivet/node/backups"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/node/manage"
	"trivet/node/replica"
	"trivet/node/sites"
)

// Service provides archiving, export and erasure on a node.
type Service struct {
	*replica.Replica
	journal   *journal.Journal
	directory *manage.Directory
	backups   *backups.Scheduler
	sites     *sites.Service
	scrubbing sync.Mutex
}

// New returns the service for a replica.
func New(
	r *replica.Replica, j *journal.Journal, d *manage.Directory, b *backups.Scheduler,
	s *sites.Service,
) *Service {
	return &Service{Replica: r, journal: j, directory: d, backups: b, sites: s}
}

// Operations returns the operations on archives and erasures.
func (s *Service) Operations() map[string]control.Operation {
	return control.Merge(
		Retain.Bind(s.retain), Hold.Bind(s.hold), Release.Bind(s.release),
		SetAuditor.Bind(s.setAuditor), ListArchives.Bind(control.Listing(s.archives)),
		Search.Bind(s.search), ShowLog.Bind(s.log),
		map[string]control.Operation{Erase.Name: control.Op(s.erase)},
		ListErasures.Bind(control.Listing(s.erasures)), Scrub.Bind(s.scrub),
	)
}

// Paths at which the control socket responds with a file.
const (
	PathExport  = "/account.export" // takes a [control.Named]
	PathMessage = "/archive.read"   // takes an [ArchivedMessage]
)

// Route adds the download paths to the control socket's routes.
func (s *Service) Route(mux *http.ServeMux) {
	mux.Handle("POST "+PathExport, download(s, s.export))
	mux.Handle("POST "+PathMessage, download(s, s.read))
}

// file writes the body of a download whose request has been validated.
type file func(io.Writer) error

func download[In any](s *Service, open func(context.Context, In) (file, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		var f file
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, control.MaxRequest)).Decode(&in)
		if err == nil {
			f, err = open(r.Context(), in)
		}
		if err != nil {
			control.Respond(w, nil, err)
			return
		}
		s.send(w, f)
	}
}

// send writes a download. On error it aborts the connection, so that the client cannot mistake a
// partial file for a complete one.
func (s *Service) send(w http.ResponseWriter, f file) {
	w.Header().Set("Content-Type", control.MediaFile)
	if err := f(w); err != nil {
		s.Log.Warn("a download was cut off", "error", err)
		panic(http.ErrAbortHandler)
	}
}
