package cluster

import (
	"context"
	"slices"
	"time"

	"trivet/node/health"
)

const (
	// settingWiped names the setting with the recent nodes that came back without their data.
	settingWiped = "cluster.wiped"
	// wipedLife is how long a finding reports one.
	wipedLife = 24 * time.Hour
)

type wipedNode struct {
	Node, Address string
	Noticed       time.Time
}

func (m *Membership) recentlyWiped(ctx context.Context) (all []wipedNode, _ error) {
	err := m.LoadSetting(ctx, settingWiped, &all)
	return slices.DeleteFunc(all, func(w wipedNode) bool { return m.Now().Sub(w.Noticed).Abs() > wipedLife }), err
}

// noteWiped records that a node has lost its data. It can be repeated.
func (m *Membership) noteWiped(ctx context.Context, node, address string) error {
	return m.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		all, err := m.recentlyWiped(ctx)
		if err != nil || slices.ContainsFunc(all, func(w wipedNode) bool { return w.Node == node }) {
			return err
		}
		return m.SaveSetting(ctx, settingWiped, append(all, wipedNode{node, address, m.Now()}))
	})
}

func (m *Membership) wipedFindings(ctx context.Context) (findings []health.Finding) {
	all, _ := m.recentlyWiped(ctx) // other checks report an unreadable state
	for _, w := range all {
		found := health.Say("wiped", w.Noticed.UTC().Format("2006-01-02 15:04 MST"))
		findings = append(findings, health.Finding{ID: health.IDOf(found, w.Node), Check: health.Say("member", w.Address),
			Status: health.Warn, Once: true, Found: found, Advice: health.Say("wiped-advice")})
	}
	return findings
}
