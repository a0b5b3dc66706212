package apps

import (
	"context"
	"net/http"

	"trivet/app/monitor"
	"trivet/node/sites"
	"trivet/storage"
)

const peerReport = "/site/app-report"

// Report holds an application's activity on all nodes since they started.
type Report struct {
	monitor.Report
	Silent []string `json:"silent"` // nodes that did not answer
}

// PeerHandlers returns the handlers for requests from other nodes.
func (s *Service) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{peerReport: sites.PeerHandler(s.localReport)}
}

func (s *Service) report(ctx context.Context, in Target) (all Report, err error) {
	if _, err = s.authorize(ctx, &in, storage.SiteViewer); err == nil {
		all.Report, err = s.localReport(ctx, in)
	}
	if err != nil {
		return all, err
	}
	var others []monitor.Report
	others, all.Silent = sites.AskPeers[monitor.Report](ctx, s.sites, peerReport, in)
	for _, other := range others {
		all.Merge(other)
	}
	return all, nil
}

func (s *Service) localReport(ctx context.Context, in Target) (monitor.Report, error) {
	site, err := s.store.Sites.ByName(ctx, in.Name)
	if err != nil {
		return monitor.Report{}, err
	}
	return s.environment(site, in.Environment).monitor.Report(), nil
}

// ClearTraces implements [sites.Runtime].
func (s *Service) ClearTraces() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.environments {
		e.monitor.Clear()
	}
}
