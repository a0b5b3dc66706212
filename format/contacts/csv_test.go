package contacts

import (
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/workbooks"
)

func cardsOf(t *testing.T, file string) (cards []Card) {
	t.Helper()
	err := Read(strings.NewReader(file), "", func(c Card) error {
		c.Complete()
		cards = append(cards, c)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return cards
}

// linesOf returns the properties of a card and then its omissions, one in each line.
func linesOf(c Card) (text string) {
	for _, p := range c.Properties[1:] {
		text += p.String() + "\n"
	}
	return strings.TrimSpace(text + strings.Join(c.Omissions, "\n"))
}

func TestFieldsOfCSV(t *testing.T) {
	for program, c := range map[string]struct{ file, want string }{
		"Outlook": {`Title,First Name,Last Name,Company,Department,Job Title,Business Street,` +
			`Business Street 2,Business City,Business Postal Code,Business Country/Region,` +
			`Home Street,Business Fax,Business Phone,Mobile Phone,Anniversary,Birthday,Categories,` +
			`E-mail Address,E-mail Type,Gender,Priority,Private,Spouse,Web Page
Dr.,Uli,Roth,Acme,Sales,Head,Main St 1,Floor 2,Ulm,89073,Germany,Feldweg 2,1,2,3,0/0/00,` +
			`12/24/1980,A;B,u@x.example,SMTP,Unspecified,Normal,False,Kim,https://x.example`,
			`ORG:Acme;Sales
TITLE:Head
TEL;TYPE=WORK,FAX:1
TEL;TYPE=WORK:2
TEL;TYPE=CELL:3
BDAY:1980-12-24
CATEGORIES:A,B
EMAIL:u@x.example
URL:https://x.example
N:Roth;Uli;;Dr.;
ADR;TYPE=WORK:;;Main St 1\nFloor 2;Ulm;;89073;Germany
ADR;TYPE=HOME:;;Feldweg 2;;;;
NOTE:Spouse: Kim
FN:Uli Roth
a card has no field for column "Spouse", so it is kept in the note, here and in later cards`},
		"Outlook in German": {`Vorname;Nachname;Straße privat;Ort privat;Postleitzahl privat;` +
			`Weitere Straße;Telefon geschäftlich;Telefon (privat);Mobiltelefon;Geburtstag
Uli;Roth;Feldweg 2;Ulm;89073;Am See 1;1;2;3;2.3.1980`, `TEL;TYPE=WORK:1
TEL;TYPE=HOME:2
TEL;TYPE=CELL:3
BDAY:1980-03-02
N:Roth;Uli;;;
ADR;TYPE=HOME:;;Feldweg 2;Ulm;;89073;
ADR:;;Am See 1;;;;
FN:Uli Roth`},
		"Google": {`First Name,Birthday,Labels,E-mail 1 - Label,E-mail 1 - Value,Phone 1 - Label,` +
			`Phone 1 - Value,Phone 2 - Label,Phone 2 - Value,Address 1 - Label,` +
			`Address 1 - Formatted,Address 1 - Street,Address 1 - City,Website 1 - Value,` +
			`Event 1 - Label,Event 1 - Value
Uli,--03-02,Choir ::: * myContacts,* Work,u@x.example,Mobile,1 ::: 2,Boat,3,Home,` +
			`A 1 Ulm ::: B 2 Bonn,A 1 ::: B 2,Ulm ::: Bonn,https://x.example,Anniversary,2005-06-07`,
			`BDAY;X-APPLE-OMIT-YEAR=1604:1604-03-02
CATEGORIES:Choir
EMAIL;TYPE=WORK:u@x.example
TEL;TYPE=CELL:1
TEL;TYPE=CELL:2
item6.TEL:3
item6.X-ABLABEL:Boat
URL:https://x.example
ANNIVERSARY:2005-06-07
N:;Uli;;;
ADR;TYPE=HOME:;;A 1;Ulm;;;
ADR;TYPE=HOME:;;B 2;Bonn;;;
FN:Uli`},
		"Thunderbird": {`Display Name,Nickname,Primary Email,Work Phone,Fax Number,Pager Number,` +
			`Mobile Number,Home Address,Home Address 2,Home City,Home State,Home ZipCode,` +
			`Home Country,Web Page 1,Birth Year,Birth Month,Birth Day,Notes
Uli Roth,U,u@x.example,1,2,3,4,Feldweg 2,Back,Ulm,BW,89073,Germany,https://x.example,1980,03,2,Hi,x`,
			`FN:Uli Roth
NICKNAME:U
EMAIL:u@x.example
TEL;TYPE=WORK:1
TEL;TYPE=FAX:2
TEL;TYPE=PAGER:3
TEL;TYPE=CELL:4
URL:https://x.example
N:;;;;
BDAY:1980-03-02
ADR;TYPE=HOME:;;Feldweg 2\nBack;Ulm;BW;89073;Germany
NOTE:Hi
the row has more cells than the header, and those were left out`},
	} {
		if got := linesOf(cardsOf(t, c.file)[0]); got != c.want {
			t.Errorf("%s:\n%s", program, got)
		}
	}
}

func TestOrderOfBirthdays(t *testing.T) {
	for later, want := range map[string]string{
		"24/12/1970": "BDAY:1980-03-02",
		"12/24/1970": "BDAY:1980-02-03",
		"1/1/1970":   "NOTE:Birthday: 2/3/1980\nFN:A\n\"2/3/1980\" in column \"Birthday\" can be day/",
	} {
		file := "Birthday,Email,First Name\n2/3/1980,a@x.example,A\n" + later + ",b@x.example,B\n"
		if got := linesOf(cardsOf(t, file)[0]); !strings.Contains(got, want) {
			t.Errorf("beside %s:\n%s", later, got)
		}
	}
}

// The fingerprint is that of the release which read neither kinds of number nor addresses.
func TestFingerprintOfARowStays(t *testing.T) {
	c := cardsOf(t, "Title,First Name,Company,Department,Fax,Mobile Phone,Home Street,Email\n"+
		"Dr.,Uli,Acme,Sales,1,2,Feldweg 2,u@x.example\n")[0]
	if got := string(c.Fingerprint()); got != "[ORG:Acme TEL:2 EMAIL:u@x.example N:;Uli;;; FN:Uli]" {
		t.Error(got)
	}
}

func TestUnreadLinesOfACardAreNamed(t *testing.T) {
	c := cardsOf(t, "BEGIN:VCARD\nFN:A\nNOTE:one\nand two\n\nEND:VCARD\n")[0]
	if len(c.Omissions) != 1 || !strings.Contains(c.Omissions[0], "line 4") {
		t.Errorf("%q", c.Omissions)
	}
}

func TestContactsAsPeopleHaveThem(t *testing.T) {
	const file = "Name,Email,Birthday\nUli,u@x.example,1980-12-24\n"
	want := linesOf(cardsOf(t, file)[0])

	for name, variant := range map[string]string{
		"a serial number": strings.Replace(file, "1980-12-24", "29579", 1),
		"a code block":    "Here they are:\n\n```csv\n" + file + "```\n",
		"a workbook": workbooks.New(t, workbooks.Sheet{{"Name", "Email", "Birthday"},
			{"Uli", "u@x.example", time.Date(1980, 12, 24, 0, 0, 0, 0, time.UTC)}}),
	} {
		if cards := cardsOf(t, variant); len(cards) != 1 || linesOf(cards[0]) != want {
			t.Errorf("%s: got %v, want one card with\n%s", name, cards, want)
		}
	}
}
