# This program follows each address as Postfix does: through virtual(5), then aliases(5) and .forward.
# If it needs an answer of Postfix that it lacks, it writes only the file "questions", and is run again.
BEGIN { FS = "\t"; domain = tolower(domain); origin = tolower(origin); hostname = tolower(hostname) }

FILENAME == "passwd" { split($0, field, ":"); isUnix[field[1]] = 1 }
FILENAME == "users" && $1 == "denied" { denied[tolower($2)] = 1 }
FILENAME == "users" && $1 == "barred" { barred[$2] = 1 }
FILENAME == "users" && $1 == "virtual" { addAccount($0) }
FILENAME == "users" && $1 == "unix" { person[$2] = $0; people[++peopleCount] = $2 }
FILENAME == "rows" && $1 == "alias" && $4 !~ /^(0|f|false)$/ && $3 != "" && $3 != "NULL" { addRow(tolower($2), $3) }
FILENAME == "rows" && $1 == "note" && $4 !~ /^(0|f|false)$/ { notes[$2 ": " $3] = 1 }
FILENAME == "known" { known[++knownCount] = tolower($0) }
FILENAME == "answers" && !(($1, $2) in answers) { answers[$1, $2] = substr($0, length($1 $2) + 3) }
FILENAME == "forwards" && $0 !~ /^[^\t]*\t[ \t\r]*(#|$)/ { forward[$1] = forward[$1] "," substr($0, length($1) + 2) }

END {
  listAddresses()
  for (i = 1; i <= count; i++) closedTo[order[i]] = sendersWithTwin(order[i])
  for (i = 1; i <= count; i++) recipients[order[i]] = follow(order[i], 0)
  top = ""
  addPeople()
  for (i = 1; i <= count; i++) if (!(order[i] in twin) || isClosedAlone(order[i])) targets[order[i]] = follow(order[i], 1)
  if (!unanswered) write()
}

function domainOf(address) { sub(/.*@/, "", address); return address }
function nameOf(address) { sub(/@[^@]*$/, "", address); return address }
function note(text) { if (!(top in twin)) notes[text] = 1 }

# baseOf returns "ann" for "ann+shop".
function baseOf(name,   i) {
  for (i = 2; i <= length(name); i++) if (index(delimiter, substr(name, i, 1))) return substr(name, 1, i - 1)
  return name
}

# ask returns what the tables of one of Postfix's settings have for a key.
function ask(setting, key) {
  if (!((setting, key) in answers)) {
    answers[setting, key] = ""
    if (hostname != "") { print setting "\t" key >"questions"; unanswered = 1 }
  }
  return answers[setting, key]
}

function isDestination(d) { return hostname == "" ? d == "localhost" : ask("mydestination", d) != "" }
function isLocal(d) { return isDestination(d) && transport ~ /^(local|$)/ }
function isMachine(d) { return d != domain && isDestination(d) && (d == hostname || d ~ /^localhost(\.|$)/) }

function isHosted(d) {
  if (d in hasUsers || (hostname == "" && d in hasRows)) return 1
  return isDestination(d) || ask("virtual_mailbox_domains", d) != "" || ask("virtual_alias_domains", d) != ""
}

function addAccount(line,   field, address) {
  split(line, field, "\t")
  address = tolower(field[2] ~ /@/ ? field[2] : field[2] "@" domain)
  if (field[2] ~ /[ \/*,;"]|^[.-]/) note(field[2] ": this user, whose name is no address")
  else if (!(address in account)) {
    account[address] = line; accounts[++accountCount] = address
    if (field[1] == "virtual") hasUsers[domainOf(address)] = 1
  }
  return address
}

# addRow joins the rows of an address. A domain in its place is a catch-all, or with another domain an alias domain.
function addRow(key, value) {
  if (key !~ /@/) { key = "@" key; if (value !~ /@/) value = "@" value }
  if (key in row) value = row[key] "," value; else rows[++rowCount] = key
  row[key] = value; hasRows[domainOf(key)] = 1
}

function list(address,   d) {
  d = domainOf(address)
  if (address in listed || isMachine(d)) return
  if (!isHosted(d)) return note(address ": its entry, since Postfix does not host " d)
  listed[address] = 1; order[++count] = address
  list("@" d)
}

function listAddresses(   i, n, field, key, d) {
  for (i = 1; i <= peopleCount && isLocal(domain); i++) takePerson(people[i])
  for (i = 1; i <= accountCount; i++) list(accounts[i])
  for (i = 1; i <= rowCount; i++) list(rows[i])
  for (key in forward) if (isLocal(domain)) list(key "@" domain)

  for (i = 1; i <= knownCount; i++) {
    split(known[i], field, "\t"); key = field[2]
    if (field[1] == "mydestination") list("@" key)
    else if (key ~ /@/ && field[1] != "guarded") list(key)
  }
  for (i = 1; i <= knownCount; i++) if (split(known[i], field, "\t") && field[1] == "guarded") listGuarded(field[2])
  for (i = 1; i <= knownCount; i++) { # the other keys are names, or declare the domains that are listed by now
    split(known[i], field, "\t"); key = field[2]
    if (key ~ /@/ || ("@" key) in listed || field[1] !~ /alias_maps$/) continue
    if (field[1] == "alias_maps" ? isLocal(domain) : isDestination(domain) || origin == domain) list(key "@" domain)
  }

  for (n = count; n > 0; n--) if (order[n] ~ /^@/ && (d = aliasOf(order[n])) != "") listTwins(order[n], d)
  for (i = 1; i <= length(delimiter); i++) if (substr(delimiter, i, 1) != "+") listSubaddresses(substr(delimiter, i, 1))
  if (isLocal(domain) && isMachine(hostname)) note("the addresses at " hostname "; they count as those at " domain)
}

# listGuarded lists a key of an access table, such as ann@example.org or ann@, in the domains that are hosted.
function listGuarded(key,   i, d) {
  for (i = count; i > 0; i--) {
    d = order[i]
    if (d ~ /^@/ && (key ~ /@$/ || "@" domainOf(key) == d) && aliasOf(d) == "") list(nameOf(key) d)
  }
}

# aliasOf returns the domain to which "@DOMAIN" passes all names, or "".
function aliasOf(key,   value) {
  value = tolower(entry(key))
  if (value ~ /^@[^ ,]+$/) return substr(value, 2)
  return value == "" && key != "@" domain && isLocal(substr(key, 2)) && isLocal(domain) ? domain : ""
}

# listTwins adds the addresses of an alias domain, which are compared but need no lines of their own.
function listTwins(key, target,   i, address) {
  for (i = count; i > 0; i--) {
    address = nameOf(order[i]) key
    if (domainOf(order[i]) == target && !(address in listed)) { list(address); twin[address] = order[i] }
  }
}

# listSubaddresses has one address of each domain compared that has a delimiter which is not Trivet's default.
function listSubaddresses(sign,   i, name, d, done) {
  note("the delimiter in ann" sign "shop@, until you run 'trivet domain set DOMAIN --delimiter " sign "'")
  for (i = 1; i <= accountCount; i++) {
    name = nameOf(accounts[i]); d = domainOf(accounts[i])
    if (d in done || baseOf(name) != name) continue
    done[d] = twin[name sign "any-subaddress@" d] = 1
    list(name sign "any-subaddress@" d)
  }
}

function takePerson(name,   address) {
  address = tolower(name) "@" domain
  if (!(address in account)) addAccount(person[name])
  return address in account && account[address] == person[name]
}

# addPeople lists the Unix users who got mail only under other addresses. One who got none gets no account.
function addPeople(   i, address) {
  for (i = 1; i <= peopleCount; i++) {
    address = tolower(people[i]) "@" domain
    if (!(address in account) || account[address] != person[people[i]]) note(people[i] ": this Unix user, who has no address of its own")
    else if (!(address in listed)) { listed[address] = twin[address] = 1; order[++count] = address; recipients[address] = address }
  }
}

# follow returns who gets the mail for an address. If brief, it stops at other listed addresses, as an alias does.
function follow(address, brief) {
  split("", state); split("", got)
  top = address; stops = brief; result = ""
  expand(address ~ /^@/ ? "no-such-user" address : address)
  return result
}

function reach(recipient) {
  if (recipient in got) return
  got[recipient] = 1; result = result (result == "" ? "" : ", ") recipient
}

# lose records a recipient that Trivet cannot have. An account then keeps the mail itself.
function lose(kind, what) {
  note(top ": " what)
  if (!stops) reach("(" kind ")"); else if (top in account) reach(top)
}

function stopsAt(address) {
  if (!stops || address == top || !(address in listed) || (address in twin && !(address in account))) return 0
  if (!(address in account) && recipients[address] !~ /(^|, )[^(]/) return 0
  if (!(address in account) && closedTo[address] != "") return 0 # Postfix guards only the address that the sender wrote
  reach(address)
  return 1
}

function entry(key,   value) {
  value = ask("virtual_alias_maps", key)
  if (value == "" && key in row) value = row[key]
  return value == "" && hostname == "" && key in account ? key : value
}

# expand applies virtual(5), which tries ann+shop@example.org, ann@example.org, ann+shop, ann and @example.org.
function expand(written,   address, name, d, value, n, i, target) {
  address = tolower(written); name = nameOf(address); d = domainOf(address)
  if (("virtual", address) in state || stopsAt(address)) return
  state["virtual", address] = 1

  value = entry(address)
  if (value == "") value = entry(baseOf(name) "@" d)
  if (value == "" && (d == origin || isDestination(d))) { value = entry(name); if (value == "") value = entry(baseOf(name)) }
  if (value == "") value = entry("@" d)
  if (value == "") return deliver(written)

  n = splitTargets(value ~ /^@/ ? name value : value, target)
  for (i = 1; i <= n; i++) {
    if (target[i] !~ /@/) target[i] = target[i] "@" origin
    if (tolower(target[i]) == address) deliver(written); else expand(target[i])
  }
}

function deliver(written,   address, name, d) {
  address = tolower(written); name = nameOf(address); d = domainOf(address)
  if (isLocal(d)) return deliverLocally(name)
  if (name ~ /#/ && d ~ /^autoreply\./) return note(top ": its automatic reply; see 'trivet vacation'")
  if (!isHosted(d)) return written ~ /^[^ \t"(),<>|\/@][^ \t"(),<>]*@[^ \t"(),<>]+$/ ? reach(written) : lose("unknown", "the target " written)

  if (!(address in account)) address = baseOf(name) "@" d
  if (mailboxes == "written" && !isDestination(d)) return deliverToMailbox(written, address)
  if (address in account && (!mailboxes || isDestination(d) || ask("virtual_mailbox_maps", address) ask("virtual_mailbox_maps", "@" d) != "")) reach(address)
  else nobody(written)
}

# deliverToMailbox applies virtual(8), with which several addresses and a catch-all may name one user's mailbox.
function deliverToMailbox(written, address,   box, i) {
  box = ask("virtual_mailbox_maps", tolower(written))
  if (box == "") box = ask("virtual_mailbox_maps", address)
  if (box != "" && address in account && box == ask("virtual_mailbox_maps", address)) return reach(address)
  if (box == "") box = ask("virtual_mailbox_maps", "@" domainOf(address))
  if (box == "") return nobody(written)

  if (!ownersKnown++) for (i = accountCount; i > 0; i--) owner[ask("virtual_mailbox_maps", accounts[i])] = accounts[i]
  if (box in owner) reach(owner[box]); else lose("file", "the mailbox " box ", which is no user's")
}

function nobody(target) { if (target !~ /^no-such-user/ && target != top) note(top ": the target " target ", which gets no mail") }

# deliverLocally applies aliases(5), and then .forward. A name within its own expansion means the next step.
function deliverLocally(name,   value) {
  if (ask("alias_maps", name) == "" && !(name in isUnix)) name = baseOf(name)
  if (isLocal(domain) && entry(name "@" domain) entry(name) entry("@" domain) == "" && stopsAt(name "@" domain)) return

  value = ask("alias_maps", name)
  if (value != "" && state["alias", name] != "open") return passOn("alias", name, value)
  if (name in forward && state["forward", name] != "open") return passOn("forward", name, forward[name])

  if (name in person && takePerson(name)) reach(name "@" domain)
  else if (name == "root") { reach("root"); note("the mail in root's Unix mailbox; new mail for root goes to the administrators") }
  else if (name in isUnix) lose("Unix-mailbox", "the Unix mailbox of " name)
  else if (isLocal(domain) && (name "@" domain) in account) reach(name "@" domain)
  else nobody(name)
}

function passOn(kind, name, value,   n, i, target, t) {
  if (state[kind, name] == "done") return
  state[kind, name] = "open"

  n = splitTargets(value, target)
  for (i = 1; i <= n; i++) {
    t = target[i]
    if (t == "/dev/null") lose("discarded", "discarding mail in /dev/null")
    else if (t ~ /^\|/) lose("program", "the program " t)
    else if (t ~ /^\//) lose("file", "the file " t)
    else if (t ~ /^:include:/) include(kind, substr(t, 10))
    else if (t !~ /@/ && isLocal(origin)) deliverLocally(tolower(t))
    else if (t !~ /@/) { if (tolower(t) == name) deliverLocally(name); else expand(t "@" origin) }
    else if (isLocal(tolower(domainOf(t)))) deliverLocally(tolower(nameOf(t)))
    else expand(t)
  }
  state[kind, name] = "done"
}

# include reads a list that an alias names. One that a user names, or a link, could be somebody else's secret.
function include(kind, file,   line, value, status) {
  if (state["list", file] != "") return
  while (kind == "alias" && (status = getline line <file) > 0) if (line !~ /^[ \t]*#/) value = value "," line
  close(file)
  if (kind != "alias" || status < 0) lose("list", "the list " file ", which was not read"); else passOn("list", file, value)
}

# splitTargets reads a list such as:  \ann, Bob <bob@example.net> (at home), "|/usr/bin/vacation ann"
function splitTargets(text, target,   n, t) {
  while (match(text, /"[^"]*"[ \t]*<[^>]*>|[^,"<|]*<[^>]*>|"[^"]*"|\([^)]*\)|\|[^,]*|[^ \t\r,]+/)) {
    t = substr(text, RSTART, RLENGTH); text = substr(text, RSTART + RLENGTH)
    if (t ~ /^\(/) continue
    if (t ~ />$/) { sub(/.*</, "", t); sub(/>$/, "", t) }
    gsub(/^["\\]+|"$/, "", t)
    if (t != "") target[++n] = t
  }
  return n + 0
}

function quoted(text) { gsub(/"/, "\"\"", text); return "\"" text "\"" }

# writeEntry writes the lines for 'alias import', which closes an address that has a rule for senders.
function writeEntry(address, rule) {
  if (address ~ /^@/ && aliasOf(address) != "" && rule == "") { print address " @" aliasOf(address) >"old/virtual"; return }
  if (address ~ /^@/) print substr(address, 2) " domain" >"old/virtual"

  if (rule != "" && address ~ /^@/) { notes[address ": its catch-all or alias domain, since strangers were refused there"] = 1; return }
  if (address in account) {
    if (rule ~ /listed|members/) notes[address ": that its colleagues were refused too; the account refuses only other servers"] = 1
    if (rule != "" && targets[address] == "") targets[address] = address
  } else if (rule ~ /listed/) notes[address ": who may write to it; name them with 'trivet group set " address " --allow ADDRESS'"] = 1
  if (targets[address] != "" && (targets[address] != address || rule != "")) print address " " targets[address] rule >"old/virtual"
}

function write(   i, address, field, text, rule) {
  for (i = 1; i <= accountCount; i++) {
    address = accounts[i]; split(account[address], field, "\t")
    if (field[3] == "" || field[3] == "NULL") field[3] = "*"
    if (field[1] == "unix" && field[2] in barred) { field[3] = "*"; notes[field[2] ": the password, since PAM refuses this user"] = 1 }
    if (field[5] == "NULL") field[5] = ""
    if (address in denied || tolower(field[2]) in denied) field[4] = 0
    print field[2] "\t" address "\t" address "," quoted(field[5]) "," quoted(field[3]) "," field[4] >"accounts"
  }

  for (i = 1; i <= count; i++) {
    address = order[i]
    if (address in twin && recipients[address] == "") continue
    rule = closedTo[address] == "" || recipients[address] == "" ? "" : ", senders=" closedTo[address]
    print address ": " recipients[address] rule >"old/recipients"
    writeEntry(address, rule)
  }
  for (text in notes) print text >>"notes"
}
