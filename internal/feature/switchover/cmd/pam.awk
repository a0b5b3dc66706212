# This program names the lines of a PAM service that may restrict logins. For each user who fails a required
# pam_succeed_if or pam_listfile, it prints "barred" and the name.
BEGIN { OFS = "\t" }

FILENAME == "passwd" { split($0, field, ":"); uid[field[1]] = field[3]; gid[field[1]] = field[4]; shell[field[1]] = field[7] }
FILENAME == "group" {
  split($0, field, ":")
  for (user in gid) if (gid[user] == field[3] || index("," field[4] ",", "," user ",")) member[user, field[1]] = 1
}

FILENAME != "pam" || $1 !~ /^-?(auth|account)$/ || $2 == "optional" || /pam_(unix|deny|permit|cap|env|faildelay|warn)\.so/ { next }
{ print "PAM's line \"" $0 "\"; with 'trivet account set ADDRESS --remove-password', keep out whom it refuses" >>"notes" }
$2 ~ /^requi(red|site)$/ {
  for (user in uid) if ($3 ~ /pam_succeed_if/ && !succeeds(user) || $3 ~ /pam_listfile/ && !isAdmitted(user)) print "barred", user
}

# succeeds applies the conditions of pam_succeed_if, such as "user ingroup mail". One that it does not know holds.
function succeeds(user,   i, value) {
  for (i = 4; i + 2 <= NF; i++) {
    if ($i !~ /^(user|uid|gid|shell)$/) continue
    value = $i == "user" ? user : $i == "uid" ? uid[user] : $i == "gid" ? gid[user] : shell[user]
    if (!holds(user, value, $(i + 1), $(i + 2))) return 0
    i += 2
  }
  return 1
}

function holds(user, value, test, wanted) {
  if (test ~ /^(not)?ingroup$/) return isInGroups(user, wanted) == (test == "ingroup")
  if (test ~ /^(not)?in$/) return (index(":" wanted ":", ":" value ":") > 0) == (test == "in")
  if (test ~ /^(=|eq|!=|ne)$/) return (value == wanted) == (test ~ /^(=|eq)$/)
  if (test ~ /^(<|>=)$/) return (value + 0 < wanted + 0) == (test == "<")
  if (test ~ /^(>|<=)$/) return (value + 0 > wanted + 0) == (test == ">")
  return 1
}

function isInGroups(user, groups,   i, group) {
  for (i = split(groups, group, ":"); i > 0; i--) if ((user, group[i]) in member) return 1
  return 0
}

# isAdmitted applies pam_listfile to a list of users or groups.
function isAdmitted(user,   i, option, line, status, found) {
  for (i = 4; i <= NF; i++) option[substr($i, 1, index($i, "=") - 1)] = substr($i, index($i, "=") + 1)
  if (option["item"] !~ /^(user|group)$/ || "apply" in option || option["file"] == "") return 1

  while ((status = (getline line <option["file"])) > 0) if (option["item"] == "user" ? line == user : (user, line) in member) found = 1
  close(option["file"])
  if (status < 0) return option["onerr"] == "succeed"
  return found + 0 == (option["sense"] == "allow")
}
