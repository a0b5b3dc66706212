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
}

// Review implements [spam.Reviewer].
func (c *Challenge) Review(ctx context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	if c.Monitor || m.Trial {
		return nil
	}
	modes, err := c.modes(ctx, verdicts)
	if err != nil || !slices.ContainsFunc(modes, func(mode storage.ChallengeMode) bool { return mode != storage.ChallengeOff }) {
		return err
	}
	if !Askable(m) {
		return nil
	}
	transaction, err := digest(m, verdicts)
	if err != nil {
		return err
	}
	if slices.Contains(modes, storage.ChallengeDefer) { // the sending server retries, even after the challenge was answered
		if released, err := c.Keeper.CopyReleased(ctx, transaction); err != nil || released {
			for i := range verdicts {
				verdicts[i].Had = released
			}
			return err
		}
	}
	settings, err := c.Settings(ctx)
	if err != nil {
		return err
	}
	var asking []int
	for i, v := range verdicts {
		if modes[i] == storage.ChallengeOff || v.Action > spam.Junk || v.Probability < settings.Challenge.From {
			continue
		}
		if hasReason(v, spam.ReasonAllowed) || hasReason(v, spam.ReasonBlocked) || v.Infected() {
			continue
		}
		how, err := c.Store.SenderKnownTo(ctx, v.Recipient.Account, m.Sender())
		if err != nil {
			return err
		}
		if how == 0 {
			asking = append(asking, i)
		}
	}
	if len(asking) == 0 {
		return nil
	}
	if len(asking) < len(verdicts) { // other recipients accept the message, so it cannot be refused
		return setAside(verdicts, asking)
	}
	return c.ask(ctx, m, verdicts, modes, transaction, settings)
}

// setAside sends the message to Junk for the recipients at the indexes in asking.
func setAside(verdicts []spam.Verdict, asking []int) error {
	for _, i := range asking {
		verdicts[i].Action = max(verdicts[i].Action, spam.Junk)
	}
	return nil
}

// modes returns the challenge mode of each recipient.
func (c *Challenge) modes(ctx context.Context, verdicts []spam.Verdict) ([]storage.ChallengeMode, error) {
	modes := make([]storage.ChallengeMode, len(verdicts))
	for i, v := range verdicts {
		if v.Recipient.Account == 0 {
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
	id, released, err := c.Keeper.KeepCopy(ctx, storage.Keeping{Content: content, Transaction: transaction, Sender: m.Sender(), Name: threat.PlainName(author.Name),
		Accounts: accounts, Expires: m.Received.Add(time.Duration(s.Challenge.Keep))})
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
		setAside(verdicts, all)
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
		accounts = append(accounts, v.Recipient.Account)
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
