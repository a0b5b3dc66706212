package antispam

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"trivet/node/control"
	"trivet/spam/sign"
	"trivet/storage"
)

// settingSpamSigns holds the operator's additions to the lists of package sign.
const settingSpamSigns = "spam.signs"

// SignChange adds an entry to a list, or removes one that was added.
type SignChange struct {
	Name   string `json:"name"`
	Entry  string `json:"entry"`
	Remove bool   `json:"remove,omitempty"`
}

// signEntries returns the operator's additions, with a key for every list.
func (s *Service) signEntries(ctx context.Context, _ control.Nothing) (sign.Entries, error) {
	added := sign.Entries{}
	for _, name := range sign.ListNames() {
		added[name] = []string{}
	}
	raw, err := s.Store.Setting(ctx, settingSpamSigns)
	if err == nil {
		err = json.Unmarshal(raw, &added)
	} else if storage.KindOf(err) == storage.KindNotFound {
		err = nil
	}
	return added, err
}

func (s *Service) changeSigns(ctx context.Context, in SignChange) (sign.Entries, error) {
	added, err := s.signEntries(ctx, control.Nothing{})
	if err != nil {
		return nil, err
	}
	if err := in.apply(added); err != nil {
		return nil, err
	}
	raw, err := json.Marshal(added)
	if err != nil {
		return nil, err
	}
	return added, s.Store.SetSetting(ctx, settingSpamSigns, raw)
}

func (in SignChange) apply(added sign.Entries) error {
	const op = "change the lists of the spam filter"
	entry := strings.Join(strings.Fields(in.Entry), " ")
	entries, known := added[in.Name]
	switch at := slices.Index(entries, entry); {
	case !known:
		return &storage.Error{Op: op, Kind: storage.KindInvalid,
			Hint: "the lists are " + strings.Join(sign.ListNames(), ", ")}
	case in.Remove && at < 0:
		return &storage.Error{Op: op, Kind: storage.KindNotFound,
			Hint: "only added entries can be removed: see 'trivet spam heuristics list'"}
	case in.Remove:
		added[in.Name] = slices.Delete(entries, at, at+1)
	case at < 0:
		added[in.Name] = append(entries, entry)
		if _, err := sign.NewLists(added); err != nil {
			return &storage.Error{Op: op, Kind: storage.KindInvalid, Err: err}
		}
	}
	return nil
}

// readLists returns the built-in lists with the operator's additions. On error it returns the
// built-in lists alone.
func (s *Service) readLists(ctx context.Context) (*sign.Lists, error) {
	added, err := s.signEntries(ctx, control.Nothing{})
	if err != nil {
		return sign.Shipped(), err
	}
	lists, err := sign.NewLists(added)
	if err != nil {
		return sign.Shipped(), err
	}
	return lists, nil
}

// lists returns the cached lists of package sign.
func (s *Senders) lists(ctx context.Context) *sign.Lists {
	known, _ := s.current(ctx) // the caller gets the same error from Settings
	return known.lists
}
