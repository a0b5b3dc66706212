# These functions find the addresses that the old server refuses to strangers.
FILENAME == "rows" && $1 == "closed" && $4 !~ /^(0|f|false)$/ { closedRow[tolower($2)] = $3 ~ /^(local|members)$/ ? $3 : "listed" }
FILENAME == "restrictions" { rules[$1] = rules[$1] "\t" $2 }

# sendersOf returns who may write to an address, as in 'trivet group add --senders', or "" if anybody may.
function sendersOf(address,   name, senders) {
  if (address in closedRow) return closedRow[address]
  if (isTurnedAway(address)) return "listed"
  if (address ~ /^@/) address = "no-such-user" address

  for (name in rules) {
    admitsLocal = hasAskedTable = 0
    if (name !~ /^smtpd_.*_restrictions$/ || verdict(address, rules[name], 0) != "refused") continue
    if (!admitsLocal) return "listed"
    senders = "local"
  }
  return senders
}

# sendersWithTwin is like sendersOf. In Trivet, the name of a closed address in an alias domain is closed too.
function sendersWithTwin(address,   senders) {
  senders = sendersOf(address)
  if (senders != "" || !(address in twin) || twin[address] !~ /.@/) return senders

  senders = sendersOf(twin[address])
  if (senders != "") notes[address ": that strangers could write to " twin[address] " under this name"] = 1
  return senders
}

# isClosedAlone reports whether an address of an alias domain is closed, but not the one for which it stands.
function isClosedAlone(address) { return closedTo[address] != "" && twin[address] ~ /.@/ && closedTo[twin[address]] == "" }

# isTurnedAway reports whether an address has moved, or has the transport "error". A virtual alias goes before both.
function isTurnedAway(address) {
  if (address ~ /^@/ || entry(address) == "" && entry("@" domainOf(address)) != "") return 0
  if (entry(address) != "" && tolower(entry(address)) != address) return 0
  return ask("transport_maps", address) ~ /^error(:|$)/ || ask("relocated_maps", address) != ""
}

# verdict applies restrictions, which are separated by tabs, to a stranger's mail: "refused", "passed" or "".
# A "reject" that no table of recipients precedes closes the whole port, as behind a gateway, and no single address.
function verdict(address, restrictions, depth,   n, i, item, found) {
  n = depth > 8 ? 0 : split(restrictions, item, "\t")
  for (i = 1; i <= n && found == ""; i++) {
    if (item[i] == "warn_if_reject") i++
    else if (item[i] ~ /^permit(_auth_destination)?$/) found = "passed"
    else if (item[i] ~ /^(reject|defer)$/) found = hasAskedTable ? "refused" : "passed"
    else if (item[i] ~ /^permit_(sasl_authenticated|mynetworks)$/) admitsLocal = 1
    else if (item[i] == "check_sender_access" && hasAskedTable && tolower(access(item[++i], "no-such-user@" domainOf(address))) ~ /^(ok|permit)/) admitsLocal = 1
    else if (item[i] == "check_recipient_access") { hasAskedTable = 1; found = action(address, access(item[++i], address), depth) }
    else if (item[i] in rules) found = verdict(address, rules[item[i]], depth + 1)
  }
  return found
}

# access applies access(5), which tries ann+shop@a.example.org, ann@a.example.org, a.example.org, example.org and ann@.
function access(table, address,   d, value) {
  d = domainOf(address)
  value = ask(table, address)
  if (value == "") value = ask(table, baseOf(nameOf(address)) "@" d)
  do if (value == "") value = ask(table, d); while (sub(/^[^.]*[.]/, "", d))
  return value == "" ? ask(table, nameOf(address) "@") : value
}

# action returns the verdict for the value in an access table, which may be further restrictions.
function action(address, value, depth) {
  if (tolower(value) ~ /^(ok( |$)|[0-9]+$)/) return "passed"
  if (tolower(value) ~ /^([45][0-9][0-9]|reject|defer|defer_if_permit|discard|hold|redirect)( |$)/) return "refused"
  if (tolower(value) ~ /^(dunno|warn|info|prepend|filter|bcc|defer_if_reject)( |$)/) return ""

  gsub(/[ ,]+/, "\t", value)
  return verdict(address, value, depth + 1)
}
