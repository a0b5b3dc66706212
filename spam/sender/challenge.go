package sender

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/mailtrace"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage"
)

// Keeper stores copies of challenged messages. [storage.Store] implements it.
type Keeper interface {
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	KeepCopy(ctx context.Context, k storage.Keeping) (id int64, released bool, err error)
	CopyReleased(ctx context.Context, transaction [32]byte) (bool, error)
}

// Challenge asks an unknown sender to open a page and press a button. It asks in the reply to DATA,
// and never sends a message. It is a [spam.Reviewer] that must run after the other reviewers that
// change verdicts.
//
// The link is signed with the replicated key spam.link-key. Its page names the sender's domain and the
// time, not the recipient. Nothing is challenged in monitor mode.
type Challenge struct {
	Settings func(ctx context.Context) (Settings, error)
	Store    Store
	Keeper   Keeper
	// Link returns the signed URL of the challenge page for a stored copy.
	Link     func(ctx context.Context, copy int64) (string, error)
	Monitor  bool     // challenge nobody
	Observer Observer // may be nil

	// Mail may be nil.
	Mail interface {
		IsReply(ctx context.Context, m *spam.Message, account int64) (bool, error)
		HasCopyFrom(ctx context.Context, sender string, account int64) (bool, error)
		Retry(ctx context.Context, transaction [32]byte, accounts []int64) (waits bool, err error)
	}
}

// Review implements [spam.Reviewer].
func (c *Challenge) Review(ctx context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	if m.Trial || !Askable(m) {
		return nil
	}
	modes, err := c.modes(ctx, verdicts)
	if err != nil {
		return err
	}
	if concerned, err := c.concerns(ctx, m, verdicts, modes); !concerned {
		return err
	}
	transaction, err := digest(m, verdicts)
	if err != nil {
		return err
	}
	settings, err := c.Settings(ctx)
	if err != nil {
		return err
	}
	asking, err := c.asking(ctx, m, verdicts, modes, settings)
	if err != nil {
		return err
	}

	// After a 451 the sending server retries, even if the challenge was answered.
	recognisable := slices.Contains(modes, storage.ChallengeDefer) || m.Field("Message-ID") != ""
	waits, err := c.retry(ctx, transaction, verdicts, asking, recognisable)
	if err != nil {
		return err
	}

	switch {
	case len(asking) == 0, verdicts[0].Had:
		return nil
	case len(asking) < len(verdicts) && !waits: // other recipients accept the message, so it cannot be refused
		setAside(verdicts, keptFromAsking(m, verdicts, asking), mailtrace.ReasonOtherRecipient,
			"the sender is new to you, and could not be asked to confirm the message, because it has other recipients")
		return nil
	}
	return c.ask(ctx, m, verdicts, modes, transaction, settings)
}

// ReviewUnscored challenges nobody, but recognises the retry of a message that was challenged while the filter
// was on.
func (c *Challenge) ReviewUnscored(ctx context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	passive := *c
	passive.Monitor = true
	return passive.Review(ctx, m, verdicts)
}

// concerns reports whether a recipient challenges senders, or has challenged this one before switching that off.
func (c *Challenge) concerns(ctx context.Context, m *spam.Message, verdicts []spam.Verdict, modes []storage.ChallengeMode) (bool, error) {
	if slices.ContainsFunc(modes, func(mode storage.ChallengeMode) bool { return mode != storage.ChallengeOff }) {
		return true, nil
	}

	i := slices.IndexFunc(verdicts, func(v spam.Verdict) bool { return v.Recipient.Account != 0 })
	if i < 0 || c.Mail == nil {
		return false, nil
	}
	return c.Mail.HasCopyFrom(ctx, m.Sender(), verdicts[i].Recipient.Account) // a retry has all accounts of its copy
}

// asking returns the indexes of the verdicts whose accounts want the sender to be asked.
func (c *Challenge) asking(
	ctx context.Context, m *spam.Message, verdicts []spam.Verdict, modes []storage.ChallengeMode, s Settings,
) (asking []int, _ error) {
	for i, v := range verdicts {
		if modes[i] == storage.ChallengeOff || v.Action > spam.Junk || v.Probability < s.Challenge.From {
			continue
		}
		if hasReason(v, spam.ReasonAllowed) || hasReason(v, spam.ReasonBlocked) || v.Infected() {
			continue
		}

		how, err := c.Store.SenderKnownTo(ctx, v.Recipient.Account, m.Sender())
		expected := how != 0
		if err == nil && !expected && c.Mail != nil {
			expected, err = c.Mail.IsReply(ctx, m, v.Recipient.Account)
		}
		if err != nil {
			return nil, err
		}

		if !expected {
			asking = append(asking, i)
		}
	}
	return asking, nil
}

// retry looks for a copy from an earlier attempt, and reports whether that still waits. Accounts that no longer
// ask get the copy in place of this attempt, so that a later answer cannot deliver the message again. A released
// copy counts only if the attempt is recognisable, and cannot be a new message with the same text.
func (c *Challenge) retry(
	ctx context.Context, transaction [32]byte, verdicts []spam.Verdict, asking []int, recognisable bool,
) (waits bool, err error) {
	var accepting []int64
	for i, v := range verdicts {
		if v.Action <= spam.Junk && !slices.Contains(asking, i) {
			accepting = append(accepting, v.Recipient.Account)
		}
	}

	if c.Mail != nil && len(accepting) > 0 {
		waits, err = c.Mail.Retry(ctx, transaction, accepting)
	}
	had := waits && len(asking) == 0
	if err == nil && !waits && recognisable {
		had, err = c.Keeper.CopyReleased(ctx, transaction)
	}

	for i := range verdicts {
		verdicts[i].Had = had && err == nil
		if err != nil && waits {
			verdicts[i].Action, verdicts[i].Reply = spam.Defer, "Temporary failure, try again later"
		}
	}
	return waits, err
}

// keptFromAsking returns those in asking whom a recipient that the sender has added keeps from asking. If the
// address by which the sender reaches an account leads to all who do not ask, the obstacle is our own forward,
// alias or group.
func keptFromAsking(m *spam.Message, verdicts []spam.Verdict, asking []int) (kept []int) {
	if m.Envelope == nil {
		return asking
	}
	written := m.Envelope.Reached()
	if len(written) == 1 {
		return nil
	}

	index := map[spam.Recipient]int{}
	for i, v := range verdicts {
		index[v.Recipient] = i
	}

	for _, reached := range written {
		var ours []int
		obstacles := 0
		for _, to := range reached {
			i, judged := index[to]
			if _, asks := slices.BinarySearch(asking, i); judged && asks {
				ours = append(ours, i)
			} else if judged {
				obstacles++
			}
		}

		if obstacles < len(verdicts)-len(asking) {
			kept = append(kept, ours...)
		}
	}
	return kept
}

// setAside sends the message to Junk, with a reason, for the recipients at some indexes who would accept it.
func setAside(verdicts []spam.Verdict, indexes []int, reason, text string) {
	for _, i := range indexes {
		if v := &verdicts[i]; v.Action == spam.Accept {
			v.Action = spam.Junk
			v.Reasons = append(slices.Clip(v.Reasons[:min(len(v.Reasons), spam.MaxReasons-1)]), spam.Reason{Name: reason, Text: text})
		}
	}
}

// modes returns the challenge mode of each recipient.
func (c *Challenge) modes(ctx context.Context, verdicts []spam.Verdict) ([]storage.ChallengeMode, error) {
	modes := make([]storage.ChallengeMode, len(verdicts))
	for i, v := range verdicts {
		if v.Recipient.Account == 0 || c.Monitor {
			continue
		}
		choice, err := c.Store.SpamChoiceOf(ctx, v.Recipient.Account)
		if err != nil {
			return nil, err
		}
		modes[i] = choice.Challenge
	}
	return modes, nil
}

// ask stores a copy of the message and puts the challenge link in the replies. If that fails, the
// message goes to Junk.
func (c *Challenge) ask(ctx context.Context, m *spam.Message, verdicts []spam.Verdict, modes []storage.ChallengeMode, transaction [32]byte, s Settings) error {
	var accounts, all = []int64{}, []int{}
	for i, v := range verdicts {
		accounts, all = append(accounts, v.Recipient.Account), append(all, i)
	}
	slices.Sort(accounts)
	content, err := c.Keeper.Prepare(ctx, io.NewSectionReader(m.Raw, 0, m.Structure.Size))
	if err != nil {
		return err
	}
	defer content.Close()
	author := threat.AuthorOf(m.Structure.Envelope, true)
	keeping := storage.Keeping{Content: content, Transaction: transaction, Sender: m.Sender(), Name: threat.PlainName(author.Name),
		Accounts: accounts, Expires: m.Received.Add(time.Duration(s.Challenge.Keep))}
	if m.Envelope != nil {
		keeping.Envelope = m.Envelope.Encode(verdicts)
	}
	id, released, err := c.Keeper.KeepCopy(ctx, keeping)
	if released {
		for i := range verdicts {
			verdicts[i].Had = true
		}
		return nil
	}
	link := ""
	if err == nil {
		link, err = c.Link(ctx, id)
	}
	if err != nil {
		setAside(verdicts, all, mailtrace.ReasonNotStored,
			"the sender is new to you, and could not be asked to confirm the message, because no more mail can wait")
		return err
	}
	orSilent(c.Observer).SenderMet(Asked)
	action := spam.Reject
	if slices.Contains(modes, storage.ChallengeDefer) {
		action = spam.Defer
	}
	for i := range verdicts {
		verdicts[i].Action = action
		verdicts[i].Reply = "The recipient does not know you yet. To have this message delivered, open " + link
	}
	return nil
}

// Askable reports whether a challenge would reach a person: the From domain is authenticated, the
// client is one of its servers, and the message is not list mail, automatic mail or a report.
func Askable(m *spam.Message) bool {
	if m.Domain == "" || !m.SPFAligned || m.SPF != "pass" || m.MailFrom == "" || len(m.Author) != 1 {
		return false
	}
	for _, name := range []string{"List-Id", "List-Unsubscribe", "List-Post", "List-Help", "List-Subscribe", "List-Owner", "List-Archive", "Feedback-ID", "X-Auto-Response-Suppress", "X-Autoreply", "X-Loop"} {
		if m.Field(name) != "" {
			return false
		}
	}
	if auto := strings.ToLower(m.Field("Auto-Submitted")); auto != "" && auto != "no" { // RFC 3834 section 5
		return false
	}
	switch strings.ToLower(m.Field("Precedence")) {
	case "bulk", "list", "junk", "auto_reply":
		return false
	}
	if root := m.Structure.Root; root.Type == "multipart" && root.Subtype == "report" {
		return false
	}
	for _, address := range []string{m.MailFrom, m.Sender()} {
		local, _, _ := strings.Cut(strings.ToLower(address), "@")
		if automatic(local) {
			return false
		}
	}
	return true
}

var withoutSeparators = strings.NewReplacer("-", "", "_", "", ".", "")

// automatic reports whether a local part suggests an automated sender.
func automatic(local string) bool {
	plain := withoutSeparators.Replace(local)
	for _, word := range []string{"noreply", "donotreply", "mailerdaemon", "postmaster", "bounce", "bounces", "notification", "notifications"} {
		if plain == word || strings.HasPrefix(plain, "noreply") || strings.HasPrefix(plain, "donotreply") {
			return true
		}
	}
	return strings.HasPrefix(local, "owner-") || strings.HasSuffix(local, "-request") || strings.HasSuffix(local, "-bounces") || strings.Contains(local, "bounce+") ||
		strings.HasPrefix(local, "bounces+") || strings.HasPrefix(local, "bounce-")
}

// digest identifies a message and its recipients across delivery attempts. It ignores trace fields,
// which differ each time.
func digest(m *spam.Message, verdicts []spam.Verdict) (sum [32]byte, err error) {
	h := sha256.New()
	var accounts []int64
	for _, v := range verdicts {
		if v.Recipient.Account != 0 { // a forward may be set between two attempts
			accounts = append(accounts, v.Recipient.Account)
		}
	}
	slices.Sort(accounts)
	for _, text := range []string{m.MailFrom, m.Sender(), m.Field("Message-ID"), m.Field("Subject"), m.Field("Date"), fmt.Sprint(accounts)} {
		h.Write(binary.AppendUvarint(nil, uint64(len(text))))
		io.WriteString(h, text)
	}
	_, err = io.Copy(h, io.NewSectionReader(m.Raw, m.Structure.HeaderSize, m.Structure.Size-m.Structure.HeaderSize))
	h.Sum(sum[:0])
	return sum, err
}

// ProofBits is the difficulty of the challenge page's proof of work, in leading zero bits. It takes
// a browser about a second.
const ProofBits = 16

// Proven reports whether proof is a valid proof of work for token: the SHA-256 of token + ":" +
// proof begins with [ProofBits] zero bits.
func Proven(token, proof string) bool {
	if len(proof) == 0 || len(proof) > 20 || bytes.ContainsAny([]byte(proof), ":\r\n") {
		return false
	}
	sum := sha256.Sum256([]byte(token + ":" + proof))
	return binary.BigEndian.Uint32(sum[:])>>(32-ProofBits) == 0
}
