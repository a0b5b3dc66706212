package groupware

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"trivet/format/calendar"
	"trivet/storage"
	"trivet/storage/collection"
)

// Limits for fetching subscriptions.
const (
	RefreshInterval = 6 * time.Hour
	MaxFeed         = 8 << 20 // bytes
	fetchTimeout    = 25 * time.Second
	mirrorTimeout   = time.Minute
	refreshTurn     = 10 * time.Second  // after this, no further feed of an account is started
	maxRefreshing   = MaxFile / MaxFeed // concurrent accounts; uses the memory of one import
)

// Subscribe creates a read-only calendar that mirrors an http, https or webcal URL. It creates
// nothing if the URL cannot be fetched now.
func (u *User) Subscribe(
	ctx context.Context, source string, properties map[string]string,
) (Collection, error) {
	address, err := url.Parse(strings.TrimSpace(source))
	if err == nil && strings.HasPrefix(address.Scheme, "webcal") {
		address.Scheme = "https"
	}
	if err != nil || address.Scheme != "http" && address.Scheme != "https" ||
		checkName(address.String()) != nil {
		return Collection{}, invalid("give a URL like https://example.org/holidays.ics")
	}
	feed, err := u.service.fetch(ctx, address.String())
	if err != nil {
		return Collection{}, err
	}
	all := map[string]string{}
	maps.Copy(all, properties)
	all[collection.PropertyName] = cmp.Or(all[collection.PropertyName],
		title(feed.Text("X-WR-CALNAME")), address.Hostname())
	c, err := u.create(ctx,
		collection.Creation{Kind: collection.Events, Source: address.String(), Properties: all})
	if err == nil {
		err = u.service.noteFetch(ctx, c, u.service.mirror(ctx, c, feed))
	}
	if err != nil {
		return c, err
	}
	return u.Collection(ctx, c.ID)
}

// Refresh fetches a subscription now. A failure is stored as the collection's Problem.
func (u *User) Refresh(ctx context.Context, id int64) error {
	c, err := u.need(ctx, id, collection.Own)
	if err != nil || !c.Subscribed {
		return cmp.Or(err, invalid("this is not a subscription"))
	}
	return u.service.refresh(ctx, c)
}

// RefreshStale fetches the subscriptions that are due, for several accounts concurrently.
func (s *Service) RefreshStale(ctx context.Context) error {
	stale, err := s.store.Stale(ctx, s.cfg.Now().Add(-RefreshInterval))
	byOwner := map[int64][]Collection{}
	for _, c := range stale {
		byOwner[c.Owner] = append(byOwner[c.Owner], c)
	}
	var turns errgroup.Group
	turns.SetLimit(maxRefreshing)
	for _, feeds := range byOwner {
		turns.Go(func() error { return s.takeTurn(ctx, feeds) })
	}
	return cmp.Or(err, turns.Wait())
}

// takeTurn fetches the feeds of one account until its time is up. The rest stay due.
func (s *Service) takeTurn(ctx context.Context, feeds []Collection) error {
	end := s.cfg.Now().Add(refreshTurn)
	for _, c := range feeds {
		if err := s.refresh(ctx, c); err != nil || s.cfg.Now().After(end) {
			return err
		}
	}
	return nil
}

func (s *Service) refresh(ctx context.Context, c Collection) error {
	return s.noteFetch(ctx, c, s.contained(func() error {
		feed, err := s.fetch(ctx, c.Source)
		if err != nil {
			return err
		}
		return s.mirror(ctx, c, feed)
	}))
}

func (s *Service) noteFetch(ctx context.Context, c Collection, failure error) error {
	problem := ""
	if failure != nil {
		problem = title(failure.Error())
	}
	return s.store.Update(ctx, collection.Update{ID: c.ID, Problem: &problem})
}

func (s *Service) fetch(ctx context.Context, source string) (*calendar.Calendar, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	feed, err := s.download(ctx, source)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // the URL may be a secret
	}
	if err != nil {
		return nil, &storage.Error{Op: "fetch the calendar", Kind: storage.KindInvalid, Err: err}
	}
	return feed, nil
}

func (s *Service) download(ctx context.Context, source string) (*calendar.Calendar, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, source, nil)
	if err != nil {
		return nil, err
	}
	response, err := s.cfg.Client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server returned status %d", response.StatusCode)
	}
	data, err := readAtMost(response.Body, MaxFeed)
	if err != nil {
		return nil, err
	}
	feed, err := calendar.ReadSent(bytes.NewReader(data))
	if err == nil && slices.Contains(feed.Damaged, feed.Component) {
		return nil, errors.New("the file is cut off") // accepting a truncated file would delete the missing events
	}
	return feed, err
}

// mirror replaces a calendar's contents with the events of a feed, without their alarms.
func (s *Service) mirror(ctx context.Context, c Collection, feed *calendar.Calendar) error {
	ctx, cancel := context.WithTimeout(ctx, mirrorTimeout)
	defer cancel()
	for _, e := range feed.Children {
		e.Remove("VALARM")
	}
	in := s.newImporter(ctx, c, &Imported{})
	events := slices.DeleteFunc(in.objectsOf(feed),
		func(it item) bool { return it.Main().Kind != calendar.KindEvent })
	if err := in.addObjects(events); err != nil {
		return err
	}
	for more := true; more; {
		err := s.transact(ctx, func(t *transaction) error {
			more = false
			for o, err := range s.store.Objects(ctx, c.ID, Query{}) {
				if more = len(t.change.Puts) == batchObjects; more || err != nil {
					return err
				}
				if !in.uids[o.UID] {
					t.delete(placed{o, c})
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if in.Failed > 0 {
		return fmt.Errorf("%d events were left out; %s", in.Failed, in.firstFailure)
	}
	return nil
}
