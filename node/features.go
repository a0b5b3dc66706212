package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	assistantpart "trivet/internal/feature/assistant/part"
	"trivet/internal/feature/correction"
	correctionpart "trivet/internal/feature/correction/part"
	encryptionpart "trivet/internal/feature/encryption/part"
	"trivet/internal/feature/gate"
	gatepart "trivet/internal/feature/gate/part"
	heldpart "trivet/internal/feature/heldmail/part"
	importedpart "trivet/internal/feature/imported/part"
	invitationpart "trivet/internal/feature/invitation/part"
	levelpart "trivet/internal/feature/level/part"
	maskpart "trivet/internal/feature/mask/part"
	mirrorpart "trivet/internal/feature/mirror/part"
	policypart "trivet/internal/feature/policy/part"
	reachpart "trivet/internal/feature/reach/part"
	sendmailpart "trivet/internal/feature/sendmail/part"
	switchpart "trivet/internal/feature/switchover/part"
	mailpart "trivet/internal/mail/part"
	sievepart "trivet/internal/mail/sieve/part"
	"trivet/internal/node/zoneindex"
	"trivet/node/internal/steering"
)

// declareFeatures returns all features. Pages are mounted, and findings reported, in this order.
func (n *Node) declareFeatures() []feature.Part {
	return []feature.Part{
		gatepart.Feature(n.Replica, n.journal),
		n.access.Feature(),
		mailpart.Feature(n.mail).WithPages(n.mountWebmail),
		sievepart.Feature(n.Store, n.ReadBarrier).WithPages(n.mountSieve),
		n.calendars.Feature().WithPages(n.mountGroupware),
		n.consoleFeature().WithPages(n.mountConsole),
		n.zones.Feature(),
		n.automation.Feature().WithPages(n.mountAutomation),
		n.tiering.Feature(),
		n.dbmail.Feature().WithPages(n.mountDatabaseMail),
		n.fetching.Feature().WithPages(n.mountFetching),
		n.administrationFeature().WithPages(n.mountAdministration),
		n.sites.Feature().WithPages(n.mountSites),
		n.provision.Feature().WithPages(n.mountProvisioning),
		n.privacy.Feature(),
		n.sso.Feature().WithPages(n.mountSignOn),
		assistantpart.Feature(n.Replica, n.sso, n.mail, n.connections),
		n.directory.Feature().WithPages(n.mountSetup),
		n.accountsFeature(),
		invitationpart.Feature(n.Replica, n.directory.Invitations),
		maskpart.Feature(n.Replica),
		sendmailpart.Feature(n.Replica, n.submitter),
		n.reach().Feature(),
		n.notifier.Feature(),
		n.spam.Feature().WithPages(n.mountLinks),
		correctionpart.Feature(correction.Service{Store: n.Store, Now: n.Now, Log: n.Log}),
		heldpart.Feature(n.Replica, n.spam.Senders.Settings),
		n.outbound.Feature(n.smtpConfig),
		n.davFeature(),
		n.jmapFeature(),
		n.guardFeature(),
		moveIn{n}.feature(),
		importedpart.Feature(),
		mirrorpart.Feature(n.Replica),
		switchpart.Feature(n.Store),
		n.alerts.Feature(),
		n.apps.Feature(),
		n.backups.Feature(),
		encryptionpart.Feature(n.Replica, n.backups),
		n.certs.Feature(),
		n.cluster.Feature(),
		steering.Feature(n.cluster, n.balancer),
		n.dispatcherFeature(),
		n.doctor.Feature(),
		n.integrity.Feature(),
		n.jobs.Feature(),
		n.journal.Feature(),
		levelpart.Feature(n.Store),
		n.manifest.Feature(),
		policypart.Feature(n.cluster),
		zoneindex.Feature(n.Replica, n.sites),
		n.reports.Feature(),
	}
}

func (n *Node) reach() reachpart.Reach {
	return reachpart.Reach{Store: n.Store, Log: n.Log, Submitter: n.submitter}
}

// addFeatures collects the declarations, and passes them to the parts that loop over them.
func (n *Node) addFeatures() {
	n.features = n.declareFeatures()
	n.journal.Reads = nil
	n.Gate.Declared = nil
	n.cluster.Features = n.features

	for _, f := range n.features {
		n.journal.Reads = append(n.journal.Reads, f.Reads...)
		n.doctor.Declared = append(n.doctor.Declared, f.Findings...)
		n.Gate.Declared = append(n.Gate.Declared, f.Holds...)
	}
	n.Gate.Declared = append(n.Gate.Declared, gate.Hold{List: n.heldJobs})
}

// heldJobs has one line for the background jobs that the gate holds. A node that does not serve has none.
func (n *Node) heldJobs(context.Context) ([]gate.Waiting, error) {
	switch err := n.Gate.Check(work.Destructive); { // whatever holds other jobs holds these too
	case err == nil || !n.jobsStarted.Load():
		return nil, nil
	case errors.Is(err, gate.ErrClock):
		return []gate.Waiting{{What: "delete expired data", Reason: gate.Manual, Why: "the clock is in doubt", Fix: "trivet clock show"}}, nil
	}
	return []gate.Waiting{gate.UntilActivated("automatic work, such as backups, certificates, fetching and expiry")}, nil
}

func (n *Node) httpHandlers() map[string]http.Handler {
	all := map[string]http.Handler{}
	for _, f := range n.features {
		if f.Handlers != nil {
			maps.Copy(all, f.Handlers())
		}
	}
	return all
}

func (n *Node) mountPages() error {
	for _, f := range n.features {
		if f.Pages == nil {
			continue
		}
		if err := f.Pages(n.shell); err != nil {
			return fmt.Errorf("mount the pages of %s: %w", f.Name, err)
		}
	}
	return nil
}

// backgroundJobs returns the jobs that start before the node is ready, and the others.
func (n *Node) backgroundJobs() (early, late []work.Job) {
	for _, f := range n.features {
		if f.EarlyJobs != nil {
			early = append(early, f.EarlyJobs()...)
		}
		if f.Jobs != nil {
			late = append(late, f.Jobs()...)
		}
	}
	return early, late
}
