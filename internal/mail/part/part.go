// Package part declares mail to the node, with the settings and shares that accounts have for it.
package part

import (
	"context"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/storage"
)

// Feature declares mail.
func Feature(service *mail.Service) feature.Part {
	return feature.Part{
		Name: "mail",
		Jobs: service.Jobs,
		Data: accountData,
		None: feature.Operations | feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "scheduled-mail",
		Tables:    "outbox sent_hold sqlmail_scheduled",
		Lock:      stopScheduled,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		List:      listScheduled,
		Restore:   feature.Omit("it may have been sent or cancelled since"),
	},
	feature.Data{
		Kind:      "forward",
		Tables:    "forward",
		Views:     feature.ShowForwarding("SELECT account_id FROM forward", removeForward),
		Lock:      feature.Suspend(suspendForward),
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		List:      listForward,
		Restore:   feature.Omit("set it again if it is still wanted"),
	},
	feature.Data{
		Kind:      "rule",
		Tables:    "mail_rules mail_filter",
		Views:     feature.ShowForwarding("SELECT account_id FROM mail_rules UNION SELECT account_id FROM mail_filter", removeRule),
		Lock:      feature.Suspend(suspendRule),
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Fed:       listRules,
		List:      listRules,
		Restore:   restoreRule,
	},
	feature.Data{
		Kind:      "automatic-reply",
		Tables:    "vacation",
		Views:     feature.Show(feature.Delivery, removeAutomaticReply),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listAutomaticReply,
		Restore:   feature.Omit("set it again if it is still wanted"),
	},
	feature.Data{
		Kind:   "account-share",
		Tables: "account_share",
		Views: []feature.View{
			{Section: feature.Access, List: viewAccountShares, Remove: removeAccountShare},
			{Section: feature.Rights, Kind: "shared-mailbox", List: listSharedWith, Remove: leaveSharedMailbox,
				Leave: handOverSharedMailbox},
		},
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Shared:    listAccountShares,
		List:      listAccountShares,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "folder-share",
		Tables:    "acl",
		Views:     feature.Show(feature.Access, removeFolderShare),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Shared:    listFolderShares,
		List:      listFolderShares,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "delegate",
		Tables:    "mail_delegate",
		Views:     feature.Show(feature.Access, removeDelegate),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    listDelegates,
		List:      listDelegates,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:       "imap-url",
		Tables:     "url_key",
		Lock:       revokeURLs,
		Credential: true,
		Removal:    feature.Undoable,
		Departure:  feature.Ends,
		List:       feature.Unlisted,
		Restore:    feature.OmitAccess,
	},
	feature.Data{
		Kind:      "preference",
		Tables:    "preference",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listPreferences,
		Restore:   feature.Add("restored", restorePreference),
	},
	feature.Data{
		Kind:      "snippet",
		Tables:    "snippet",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listSnippets,
		Restore:   feature.Add("restored", restoreSnippet),
	},
	feature.Data{
		Kind:      "mail-metadata",
		Tables:    "snooze message_note message_assignment annotation",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List: feature.Select(`SELECT 'snooze times' FROM snooze WHERE account_id = ?1
			UNION SELECT 'notes' FROM message_note WHERE account_id = ?1
			UNION SELECT 'assignments' FROM message_assignment WHERE account_id = ?1
			UNION SELECT entry || ifnull(' of ' || (SELECT name FROM mailbox WHERE id = mailbox_id), '')
				FROM annotation WHERE account_id = ?1 AND reader IN (0, ?1)`),
		Restore: feature.Omit("it returns only with the whole server"),
	},
	feature.Records(`mailbox mailbox_message subscription vacation_answer thread_root thread_spread mail_log
		mail_change upload sent_log sent_record sent_recipient sent_origin sent_receipt queue_message
		submission_count trail trail_account`),
)

func listScheduled(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	waiting, err := later.New(s).Waiting(ctx, a.ID)
	for _, m := range waiting {
		items = append(items, feature.Item{Name: m.ID, Detail: string(m.Via)})
	}
	return items, err
}

func stopScheduled(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	stopped, err := later.New(l.Store).Stop(ctx, l.Account.ID, "The account was locked before this message was sent.")
	l.Scheduled += stopped
	return err
}

// revokeURLs revokes the account's IMAP URLs (RFC 4467).
func revokeURLs(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	return l.Store.RemoveURLKeys(ctx, l.Account.ID)
}

func listAutomaticReply(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	reply, err := s.Vacation(ctx, a.ID)
	if reply.Text != "" {
		first, _, _ := strings.Cut(strings.TrimSpace(reply.Text), "\n")
		items = append(items, feature.Item{Name: reply.Subject, Detail: strings.TrimSpace(first)})
	}
	return items, err
}

func removeAutomaticReply(ctx context.Context, s *storage.Store, a storage.Account, _ feature.Item) error {
	return s.SetVacation(ctx, storage.Vacation{Address: a.Address})
}
