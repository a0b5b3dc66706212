package correction

import (
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
)

func (u *user) learn() {
	u.Must(u.service.LearnImport(u.T.Context(), u.account.ID))
	if left, err := u.Corrections.Importing(u.T.Context()); len(left) > 0 || err != nil {
		u.T.Fatal(left, err)
	}
}

// lessons returns the queue of lessons, with h for ham and S for spam.
func (u *user) lessons() (labels string) {
	all, err := u.Lessons(u.T.Context(), 100)
	u.Must(err)
	for _, l := range all {
		labels += map[bool]string{false: "h", true: "S"}[l.Unwanted]
	}
	return labels
}

func (u *user) importInbox(folder string) {
	u.MustAppend(u.box(folder), mailFrom("pat@x.example", usualOrigin, 777), 0)
	u.put(folder, "answered@x.example", usualOrigin, storage.FlagAnswered)
	u.put(folder, robot, forger, 0)
	for i := range leastKept {
		u.put(folder, fmt.Sprintf("robot+%d@app.example", i), usualOrigin, 0)
		u.put(folder, "mixed@x.example", usualOrigin, storage.FlagSeen)
	}
	u.put(folder, "marked@x.example", usualOrigin, 0, "$Junk")
}

func (u *user) importJunk(folder string) {
	for range 3 {
		u.put(folder, "mixed@x.example", usualOrigin, storage.FlagSeen)
	}
}

func (u *user) importSent(folder string) {
	u.MustAppend(u.box(folder), []byte("To: Pat@x.example\r\nCc: \"C\xff Z\" <c\xff@x.example>\r\nIn-Reply-To: <777@x>\r\n\r\n"), 0)
}

func TestImportInAnyOrder(t *testing.T) {
	for _, order := range []string{"INBOX,Junk,Sent", "Sent,Junk,INBOX", "Old/Spam,Old/Inbox,Old/Sent Items"} {
		t.Run(order, func(t *testing.T) {
			u := newUser(t)
			for folder := range strings.SplitSeq(order, ",") {
				if strings.HasPrefix(folder, "Old/") {
					u.create(folder)
				}
				switch folder {
				case "INBOX", "Old/Inbox":
					u.importInbox(folder)
				case "Junk", "Old/Spam":
					u.importJunk(folder)
				default:
					u.importSent(folder)
				}
				u.learn()
			}
			if got := u.lessons(); got != "hShhhShhhShh" {
				t.Error("lessons:", got)
			}
			u.expect(robot, usualOrigin, allowed)
			u.expect(robot, forger, "")
			u.expect("pat@x.example", usualOrigin, allowed)
			u.expect("answered@x.example", usualOrigin, allowed)
			u.expect("mixed@x.example", usualOrigin, "")
			for address, want := range map[string]storage.SenderKnown{
				"pat@x.example": storage.SenderWritten, robot: storage.SenderSeen, "marked@x.example": 0,
			} {
				if how, err := u.SenderKnownTo(t.Context(), u.account.ID, address); how != want || err != nil {
					t.Error(address, how, err)
				}
			}
		})
	}
}

func TestImportSkipsOwnVerdictsAndRepeatsNothing(t *testing.T) {
	u := newUser(t)
	u.put("Trash", robot, usualOrigin, 0)
	for range 2 {
		u.put("INBOX", robot, usualOrigin, 0)
		u.put("Junk", robot, forger, 0)
		u.receive("junk")
		u.receive("accept")
		u.learn()
	}
	if got := u.lessons(); got != "hShS" {
		t.Error("lessons:", got)
	}
}

func TestCopyFromAnotherAccountIsAnImport(t *testing.T) {
	u := newUser(t)
	source := u.box("INBOX")
	uids := u.put("INBOX", robot, usualOrigin, storage.FlagAnswered)
	u.learn()
	u.account = u.AddAccount("bob@example.org")
	_, err := u.Copy(t.Context(), source.ID, uids, u.box("INBOX").ID)
	u.Must(err)
	u.learn()
	u.expect(robot, usualOrigin, allowed)
}
