package submit

import "trivet/storage"

// Policy has the part of a [Config] that can change while the service runs.
type Policy struct {
	MessageBytes int64
	Hourly       storage.SubmissionLimit
	RevealClient bool
}

// Policy returns the values that are in force.
func (s *Service) Policy() Policy {
	if s.cfg.Policy != nil {
		return s.cfg.Policy()
	}
	return Policy{s.cfg.Limits.MessageBytes, s.cfg.Limits.Hourly, s.cfg.RevealClient}
}
