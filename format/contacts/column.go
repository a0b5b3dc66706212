package contacts

import (
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/lazyregexp"
)

// role identifies the content of a CSV column. The first five are the fields of the property N.
type role int

const (
	familyName role = iota
	givenName
	middleName
	namePrefix
	nameSuffix
	fullName
	organization
	department
	title
	note
	email
	phone
	nickname
	website
	categories
	photo
	birthday
	anniversary
	birthYear
	birthMonth
	birthDay
	poBox // this and the next six are the fields of the property ADR
	extendedAddress
	street
	city
	region
	postalCode
	country
	formattedAddress
	label     // the type of the other columns in its set
	redundant // the column repeats other columns
	other
)

// headings lists the column headings that programs use for each role, in lower case.
var headings = [...][]string{
	familyName: {"last name", "family name", "surname", "nachname", "nom", "nom de famille",
		"apellidos", "cognome", "achternaam"},
	givenName:  {"first name", "given name", "vorname", "prénom", "nombre", "nome", "voornaam"},
	middleName: {"middle name", "additional name", "weitere vornamen"},
	namePrefix: {"name prefix", "prefix", "anrede"},
	nameSuffix: {"name suffix", "suffix"},
	fullName:   {"name", "display name", "full name", "anzeigename", "nom à afficher"},
	organization: {"company", "organization", "organization name", "organization 1 - name",
		"firma"},
	department: {"department", "organization department", "organization 1 - department",
		"abteilung"},
	title:       {"job title", "organization title", "organization 1 - title", "position"},
	note:        {"notes", "note", "notizen"},
	nickname:    {"nickname", "spitzname"},
	categories:  {"categories", "labels", "group membership", "kategorien"},
	photo:       {"photo"},
	birthday:    {"birthday", "date of birth", "birth date", "geburtstag", "geburtsdatum"},
	anniversary: {"anniversary", "jahrestag"},
	birthYear:   {"birth year", "geburtsjahr"},
	birthMonth:  {"birth month", "geburtsmonat"},
	birthDay:    {"birth day"},
	redundant:   {"initials", "initialen", "organization 1 - type"},
}

var (
	emailHeading = lazyregexp.New(
		`mail\b|e.?mail|mailadres|messagerie|courriel|correo|elettronica`)
	phoneHeading = lazyregexp.New(`phone\b|telefon|mobile number`)
	aboutValue   = lazyregexp.New(`typ|tipo|label|name|naam|nom|format`)
	// setHeading matches Google's headings for related columns, such as "Address 1 - City".
	setHeading = lazyregexp.New(`^(.+ \d+) - (.+)$`)
	// kindWords matches the words in a heading that give the type of a number or address.
	kindWords = lazyregexp.New(
		`\b(home|work|business|other|personal|privat|geschäftlich|dienstlich|` +
			`weiter[a-z/]+|\d)\b|[:()]`)
)

// patterns recognise a heading without its kindWords.
var patterns = map[role]*lazyregexp.Regexp{
	phone: lazyregexp.New(`^(fax|pager|mobile?|cell|handy|tel\.?|callback|isdn|télécopie|` +
		`téléphone.*|teléfono.*|portable|móvil)([ -]?(number|nummer))?$`),
	website:         lazyregexp.New(`^(web ?(page|site|seite)|homepage|url)$`),
	organization:    lazyregexp.New(`^(organisation|company name|société|empresa)$`),
	poBox:           lazyregexp.New(`^((address )?po box|postfach)$`),
	extendedAddress: lazyregexp.New(`^extended address$`),
	street: lazyregexp.New(
		`^(street( address)?|address( line)?|stra(ß|ss)e|adresse|rue|calle)$`),
	city:   lazyregexp.New(`^(city|town|ort|stadt|ville|ciudad)$`),
	region: lazyregexp.New(`^(state|county|province|region|bundesland(/kanton)?)$`),
	postalCode: lazyregexp.New(
		`^(zip ?(code)?|post(al)? ?code|plz|postleitzahl|code postal|código postal)$`),
	country:          lazyregexp.New(`^((country|land|pays)(/r[eé]gion)?|país)$`),
	formattedAddress: lazyregexp.New(`^formatted$`),
}

// kinds maps words in a heading or label to a vCard TYPE.
var kinds = []struct {
	name string
	sign *lazyregexp.Regexp
}{
	{"WORK", lazyregexp.New(`work|business|company|office|geschäft|dienst|firma|arbeit|bureau`)},
	{"HOME", lazyregexp.New(`home\b|personal|privat|domicile`)},
	{"CELL", lazyregexp.New(`mobil|cell|handy|portable|móvil`)},
	{"FAX", lazyregexp.New(`fax|télécopie`)},
	{"PAGER", lazyregexp.New(`pager`)},
	{"CAR", lazyregexp.New(`\bcar\b|autotelefon`)},
}

func typesIn(text string) (types []string) {
	for _, kind := range kinds {
		if kind.sign.MatchString(strings.ToLower(text)) {
			types = append(types, kind.name)
		}
	}
	return types
}

// column describes a column of a CSV file.
type column struct {
	heading string
	role    role
	types   []string
	set     string // shared by the columns of one address, or by a value and its label
	// identifies marks a column that is part of [Card.Fingerprint].
	identifies bool
}

func columnOf(heading string) column {
	c := column{heading: strings.TrimSpace(heading), role: other}
	name := strings.ToLower(strings.ReplaceAll(c.heading, "_", " "))
	c.types = typesIn(name)
	c.set = strings.Join(c.types, ",")
	bare := strings.Join(strings.Fields(kindWords.ReplaceAllString(name, " ")), " ")
	if match := setHeading.FindStringSubmatch(name); match != nil {
		c.set, bare = match[1], match[2]
		if bare == "value" {
			bare = strings.TrimRight(c.set, " 0123456789")
		}
	}
	named := slices.IndexFunc(headings[:], func(h []string) bool { return slices.Contains(h, name) })
	isEmail := emailHeading.MatchString(name) && !strings.Contains(name, "@")
	switch {
	case named >= 0:
		c.role = role(named)
	case setHeading.MatchString(name) && (bare == "label" || bare == "type"):
		c.role = label
	case isEmail && aboutValue.MatchString(name):
		c.role = redundant
	case isEmail:
		c.role = email
	case phoneHeading.MatchString(name) && !aboutValue.MatchString(name):
		c.role = phone
	}
	c.identifies = c.role <= middleName ||
		slices.Contains([]role{fullName, organization, email, phone}, c.role)
	for r, pattern := range patterns {
		if c.role == other && pattern.MatchString(bare) {
			c.role = r
		}
	}
	return c
}

func columnsOf(header []string) (columns []column) {
	at := map[role]int{} // the first column of a role, counted from 1
	for _, heading := range header[:min(len(header), sheet.MaxColumns)] {
		if columns = append(columns, columnOf(heading)); at[columns[len(columns)-1].role] == 0 {
			at[columns[len(columns)-1].role] = len(columns)
		}
	}
	if at[fullName] > 0 && at[givenName] > 0 && at[familyName] == 0 {
		columns[at[fullName]-1].role = familyName // "Name" beside "Vorname"
	}
	if at[birthday] > 0 && at[birthMonth] > 0 && at[birthDay] == 0 {
		columns[at[birthday]-1].role = birthDay // "Geburtstag" beside "Geburtsmonat"
	}
	for i, c := range columns {
		if is(c.heading, "title") { // Outlook's "Title" is an honorific such as "Dr."; it also has "Job Title"
			columns[i].role = title
			if at[title] > 0 {
				columns[i].role = namePrefix
			}
		}
	}
	return columns
}
