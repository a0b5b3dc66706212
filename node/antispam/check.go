package antispam

import (
	"bytes"
	"context"
	"net/netip"
	"strings"
	"time"

	"trivet/smtp"
	"trivet/spam"
	"trivet/spf"
	"trivet/storage"
	"trivet/storage/message"
)

// MaxChecked is the number of leading bytes of a message that a spam check examines.
const MaxChecked = 512 << 10

// CheckRequest is a request to check a message or an SPF record.
type CheckRequest struct {
	// Address selects the account whose model is used. If empty, no account's model is used.
	Address string `json:"address,omitempty"`
	Octets  []byte `json:"octets"` // the beginning of the message
	IP      string `json:"ip,omitempty"`
	From    string `json:"from,omitempty"`
	Helo    string `json:"helo,omitempty"`
}

// checkSpam returns the verdict on a message without recording anything.
func (s *Service) checkSpam(ctx context.Context, in CheckRequest) (spam.Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	return s.judge(ctx, in, s.authenticity(ctx, in))
}

// checkMessage returns the sender authentication results and the spam verdict of a message. It
// needs the whole message, to verify signatures.
func (s *Service) checkMessage(ctx context.Context, in CheckRequest) (MessageResult, error) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	found := s.authenticity(ctx, in)
	in.Octets = in.Octets[:min(len(in.Octets), MaxChecked)]
	verdict, err := s.judge(ctx, in, found)
	result := NewMessageResult(found)
	result.Spam = &verdict
	return result, err
}

// checkSPF evaluates whether a host may send for a domain.
func (s *Service) checkSPF(ctx context.Context, in CheckRequest) (SPFResult, error) {
	ip, err := netip.ParseAddr(in.IP)
	if err != nil || in.From == "" && in.Helo == "" {
		return SPFResult{}, &storage.Error{
			Op:   "check SPF",
			Kind: storage.KindInvalid,
			Hint: "give the server's IP address, and the sender address or the HELO name",
		}
	}
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	return NewSPFResult(spf.Check(ctx, s.Resolver, spf.Query{
		IP:       ip.Unmap(),
		Helo:     in.Helo,
		MailFrom: in.From,
		Now:      time.Now(),
	})), nil
}

func (s *Service) authenticity(ctx context.Context, in CheckRequest) *smtp.Authenticity {
	evidence := smtp.NewEvidence()
	evidence.Write(in.Octets)
	ip, _ := netip.ParseAddr(in.IP)
	return evidence.Examine(ctx, s.Resolver,
		smtp.Origin{IP: ip.Unmap(), Helo: in.Helo, MailFrom: in.From}, time.Now())
}

func (s *Service) judge(
	ctx context.Context, in CheckRequest, found *smtp.Authenticity,
) (spam.Verdict, error) {
	account, err := s.accountOf(ctx, in.Address)
	if err != nil {
		return spam.Verdict{}, err
	}
	structure, err := message.ScanParts(bytes.NewReader(in.Octets))
	if err != nil {
		return spam.Verdict{}, err
	}
	if err := s.trustSealers(ctx, found); err != nil {
		return spam.Verdict{}, err
	}
	header := in.Octets[:structure.HeaderSize]
	m := &spam.Message{
		IP:             found.IP,
		Helo:           in.Helo,
		Reverse:        found.Reverse.Name,
		ReverseResult:  found.Reverse.Result,
		MailFrom:       in.From,
		Authentication: found.Proven(),
		Header:         header,
		Structure:      structure,
		Raw:            bytes.NewReader(in.Octets),
		Author:         spam.Authors(header),
		ID:             "check",
		Received:       s.Now(),
		Recipients: []spam.Recipient{{
			Account: account.ID,
			Address: strings.ToLower(in.Address),
		}},
		Trial: true,
	}
	return s.Filter.Judge(ctx, m)[0], nil
}

// trustSealers marks as trusted the same ARC sealers that delivery trusts.
func (s *Service) trustSealers(ctx context.Context, found *smtp.Authenticity) error {
	policies, err := s.Store.SenderPolicies(ctx)
	var sealers []string
	for _, p := range policies {
		if p.Sealer {
			sealers = append(sealers, p.Domain)
		}
	}
	found.Trust(sealers)
	return err
}
