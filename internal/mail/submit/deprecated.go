package submit

import (
	"context"
	"io"

	"trivet/internal/mail/notice"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
)

// BasicStore has what released interfaces offer for delivering mail.
type BasicStore interface {
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	Deliver(ctx context.Context, d storage.Delivery) (storage.Delivered, error)
}

// ForOwnMail returns a service for a program that embeds the queue or the webmail, and gives them only a
// store. It can do nothing but [Service.SendOwn].
func ForOwnMail(store BasicStore, cfg Config) *Service {
	whole, ok := store.(interface {
		Store
		Directory
		notice.Store
		Scripts() *scripts.Store
	})
	if ok {
		cfg.Store, cfg.Directory, cfg.Preferences, cfg.Scripts = whole, whole, whole, whole.Scripts()
	} else {
		cfg.Store = basicStore{basic: store}
	}
	return New(cfg)
}

// basicStore leaves the filters to the store, which forwards nothing, and signs nothing.
type basicStore struct {
	Store // nil; only users' mail and redirects need the other methods
	basic BasicStore
}

func (s basicStore) Resolve(ctx context.Context, address string) (storage.Recipient, error) {
	return s.basic.Resolve(ctx, address)
}

func (s basicStore) PrepareScanned(ctx context.Context, r io.Reader, _ *message.Message) (*storage.Content, error) {
	return s.basic.Prepare(ctx, r)
}

func (s basicStore) DeliverAll(ctx context.Context, all []storage.Delivery) (done []storage.Delivered, _ error) {
	for _, d := range all {
		one, err := s.basic.Deliver(ctx, d)
		if err != nil {
			return done, err
		}
		done = append(done, one)
	}
	return done, nil
}

func (basicStore) DKIMKeys(context.Context, string) ([]storage.DKIMKey, error) { return nil, nil }

func (basicStore) FilterForward(context.Context, int64, func() (*message.Envelope, error)) (string, error) {
	return "", nil
}
