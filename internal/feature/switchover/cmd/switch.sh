#!/bin/sh
# Trivet's helper on a server with Postfix and Dovecot 2.3 or 2.4. Run it there as root; see howto/switch.md.
# shellcheck disable=SC2016 # awk has its own $
set -eu
umask 077
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin
tab=$(printf '\t')

usage() {
  cat >&2 <<'END'
Usage: sh switch.sh COMMAND
  collect DOMAIN       only reads: writes a tar archive of the users, addresses, Sieve scripts and certificate.
                       DOMAIN completes names without one. Standard input has the rows of a database
  master ADDRESS       adds a master user, tries it with this user, and prints its password
  lock ADDRESS         refuses all other logins, tries that with this user, and stops Postfix
  maildrop             passes to 'trivet sendmail' what programs have left for the stopped Postfix
  unlock               removes the lock and the master user
  back SERVER ADDRESS  copies an account from Trivet into ~/back. Standard input has an app password
  use-back             makes ~/back everybody's mailbox, and unlocks
END
  exit 2
}

fail() { printf 'switch.sh: %s\n' "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }

# note names what is not carried over.
note() { printf '%s\n' "$*" >>"$work/notes"; }

# ---- Collecting. Nothing in this part writes outside $work.

# passdbs prints the driver, file or PAM service, scheme and "deny" of each of Dovecot's databases of passwords.
passdbs() {
  awk -v OFS='\t' -v usual=CRYPT '
    /^passdb_default_password_scheme / { usual = $3 }
    /^passdb / { inside = 1; driver = $2; file = "-"; scheme = usual; deny = master = "no"; next }
    !inside { next }
    /^}/ { inside = 0; if (master == "no") print driver, file, scheme, deny }
    { gsub(/"/, "") }
    $1 == "driver" { driver = $3 }
    $1 == "deny" { deny = $3 }
    $1 == "master" { master = $3 }
    $1 ~ /default_password_scheme$/ { scheme = $3 }
    $1 ~ /^(passwd_file_path|(pam_|passdb_pam_)?service_name)$/ { file = substr($0, index($0, "=") + 2) }
    $1 == "args" { for (i = 3; i <= NF; i++) if ($i ~ /^scheme=/) scheme = substr($i, 8); else if ($i !~ /=/) file = $i }
  ' "$work/doveconf"
}

# The functions that list users print: kind, login, hash, 1 if active, name.

# file_users PATH SCHEME DENY reads passwd-files. A variable in PATH stands for the domain.
# docker-mailserver gives each alias a line with its account's hash and home. A home without a name may be everybody's.
file_users() {
  pattern=$(printf '%s\n' "$1" | sed 's/%{[^}]*}/*/g; s/%[A-Za-z]*[a-z]/*/g')
  for file in $pattern; do
    [ -f "$file" ] || { note "Dovecot's passwd-file $file does not exist"; continue; }
    realm=
    if [ "$pattern" != "$1" ]; then
      realm=${file#"${pattern%%\**}"}
      realm=@${realm%"${pattern##*\*}"}
    fi

    awk -F: -v OFS='\t' -v scheme="$2" -v deny="$3" -v realm="$realm" -v notes="$work/notes" '
      { sub(/\r$/, "") }
      /^[ \t]*(#|$)/ { next }
      { login = $1 ($1 ~ /@/ ? "" : realm); hash = $2; name = $5; active = 1; sub(/,.*/, "", name) }
      deny == "yes" { print "denied", login; next }
      ($2, $6) in owner { print login ": this second login to the mailbox of " owner[$2, $6] >>notes; next }
      { user = $1; sub(/@.*/, "", user) }
      index($6 "/", "/" user "/") || index($6, "/" user "@") { owner[$2, $6] = login }
      hash == "x" { hash = "" }
      hash != "" && hash !~ /^[{]/ && scheme != "CRYPT" { hash = "{" scheme "}" hash }
      {
        extras = ""
        for (i = 8; i <= NF; i++) extras = extras (i > 8 ? ":" : "") $i
        for (i = split(extras, field, " "); i > 0; i--) {
          sub(/=.*/, "", field[i])
          if (field[i] == "nologin") active = 0
          else if (field[i] !~ /^userdb_/) print login ": the field " field[i] " of the passwd-file" >>notes
        }
        print "virtual", login, hash, active, name
      }' "$file"
  done
}

# pam_lines SERVICE DEPTH prints the lines of a PAM service, with those that it includes.
pam_lines() {
  case $1 in /*) stack=$1 ;; *) stack=/etc/pam.d/$1 ;; esac
  [ -f "$stack" ] && [ "$2" -lt 8 ] || return 0
  sed 's/#.*//' "$stack" | while read -r type control module; do
    case $type/$control in
      @include/*) (pam_lines "$control" $(($2 + 1))) ;;
      */include | */substack) (pam_lines "$module" $(($2 + 1))) | grep "^-\{0,1\}$type " || : ;;
      *) printf '%s\n' "$type $control $module" ;;
    esac
  done
}

# pam_refusals SERVICE names the lines that restrict logins, and lists the Unix users who fail a simple one.
pam_refusals() {
  service=$1
  case $service in -) service=dovecot ;; '*' | *%*) service=imap ;; esac
  [ -f "/etc/pam.d/$service" ] || service=other

  pam_lines "$service" 0 >"$work/pam"
  getent group >"$work/group"
  cat >"$work/pam.awk" <<'END'
@pam.awk@
END
  (cd "$work" && awk -f pam.awk passwd group pam)
}

# unix_users lists people, by the range of UIDs that useradd gives them. One has expired by date, or by an old password.
unix_users() {
  getent shadow >"$work/shadow" || fail "cannot read the hashes of the Unix users; run this as root"
  range=$(awk '$1 == "UID_MIN" { a = $2 } $1 == "UID_MAX" { b = $2 } END { print a, b }' /etc/login.defs 2>/dev/null || :)

  awk -F: -v OFS='\t' -v range="$range" -v today=$(($(date +%s) / 86400)) -v notes="$work/notes" '
    BEGIN { if (split(range, uid, " ") != 2) { uid[1] = 1000; uid[2] = 60000 } }
    FILENAME == ARGV[1] {
      hash[$1] = $2
      expired[$1] = ($8 != "" && $8 >= 0 && $8 <= today) || ($3 > 0 && $5 != "" && $7 != "" && $7 >= 0 && $3 + $5 + $7 < today)
      next
    }
    $3 > 0 && $3 >= uid[1] + 0 && $3 <= uid[2] + 0 { sub(/,.*/, "", $5); print "unix", $1, hash[$1], !expired[$1], $5; next }
    hash[$1] ~ /^\$/ || ($3 > uid[2] + 0 && $3 != 65534) { print $1 ": the login of this system account" >>notes }
  ' "$work/shadow" "$work/passwd"
}

# needs_rows WHAT fails for a table that cannot be listed, unless standard input has its rows.
needs_rows() {
  [ -s "$work/rows" ] || fail "$1 cannot be listed; give its rows on standard input, with a query of howto/switch.md"
}

list_users() {
  awk -F'\t' -v OFS='\t' '$1 == "user" { print "virtual", $2, $3, $4, $5 }' "$work/rows"
  passdbs >"$work/passdbs"
  while IFS=$tab read -r driver file scheme deny; do
    case $driver/$deny in
      passwd-file/*) file_users "$file" "$scheme" "$deny" ;;
      static/yes) ;; # the lock
      */yes) note "the users whom Dovecot's passdb $driver denies; disable them" ;;
      pam/*) unix_users; pam_refusals "$file" ;;
      passwd/* | shadow/*) unix_users ;;
      *) needs_rows "Dovecot's passdb $driver" ;;
    esac
  done <"$work/passdbs"
}

setting() { postconf -xh "$1"; }

# receiver_setting NAME prints the value with which Postfix receives mail from other servers.
receiver_setting() {
  override=$(postconf -Pxh "smtp/inet/$1" 2>/dev/null || :)
  if [ -n "$override" ]; then printf '%s\n' "$override"; else setting "$1"; fi
}

# tables SETTING prints the items of one of Postfix's lists. A table stands for itself. A stopped Postfix has no proxy.
tables() {
  case $1 in *:*) printf '%s\n' "$1" ;; *) receiver_setting "$1" ;; esac | awk '{
    for (i = 1; i <= length($0) + 1; i++) {
      c = substr($0, i, 1); depth += (c == "{") - (c == "}")
      if (c != "" && (depth || c !~ /[ \t,]/)) item = item c
      else if (item != "") { sub(/^proxy:/, "", item); if (item !~ /^nis:/) print item; item = "" }
    }
  }'
}

# words FILE prints the items of a list that Postfix keeps in a file.
words() { sed 's/#.*//' "$1" | tr -s ', \t' '\n'; }

# list_keys SETTING prints the setting and each key of its tables, files and words.
list_keys() {
  tables "$1" >"$work/tables"
  while read -r table; do
    case $table in
      regexp:* | pcre:*) note "the patterns of $table, except for the addresses that other tables name"; continue ;;
      /*) words "$table" >"$work/listed" ;;
      *:*) postmap -s "$table" >"$work/listed" 2>"$work/error" ||
        { needs_rows "Postfix's table $table ($(tail -n 1 "$work/error"))"; continue; } ;;
      *) printf '%s\n' "$table" >"$work/listed" ;;
    esac
    awk -v OFS='\t' -v setting="$1" 'NF && $1 != "@" && $1 !~ /^YP_/ { print setting, $1 }' "$work/listed"
  done <"$work/tables"
}

# look_up TABLE prints those keys of standard input that a table has, each with its value.
look_up() {
  case $1 in
    /*) words "$1" >"$work/words"; grep -ixFf "$work/words" | sed "s/\$/${tab}listed/" ;;
    *:*) postmap -q - "$1" 2>"$work/error" || ! grep fatal "$work/error" >&2 || fail "Postfix cannot read $1" ;;
    *) grep -ixF -e "$1" | sed "s/\$/${tab}listed/" ;;
  esac
}

# answer asks Postfix the questions of the awk program. It asks a pattern only about whole addresses, as Postfix does.
answer() {
  cut -f1 "$work/questions" | sort -u | while read -r name; do
    tables "$name" | while read -r table; do
      case $name/$table in mydestination/* | alias_maps/* | *_domains/*) form=. ;; */regexp:* | */pcre:*) form=.@ ;; *) form=. ;; esac
      name=$name awk -F'\t' -v form=$form '$1 == ENVIRON["name"] && $2 ~ form { print $2 }' "$work/questions" >"$work/keys"
      look_up "$table" <"$work/keys" >"$work/found"
      name=$name awk '{ print ENVIRON["name"] "\t" $0 }' "$work/found"
    done || exit
  done >>"$work/answers"
  cat "$work/questions" >>"$work/answers"
}

# is_own FILE UID reports whether a file is safe to read for a user. A link could lead to somebody else's secrets.
is_own() { [ -n "$(find "$1" -prune -type f \( -user "$2" -o -user 0 \) ! -perm -002 2>/dev/null)" ]; }

# take_own FILE UID copies such a file to $work/own. It checks the copy too, since the user may swap in a link meanwhile.
take_own() { rm -f "$work/own"; is_own "$1" "$2" && cp -Pp "$1" "$work/own" && is_own "$work/own" "$2"; }

# list_forwards prints each Unix user who has a .forward file, with each of its lines.
list_forwards() {
  paths=$(postconf -h forward_path | tr -s ', ' '\n' | grep -v 'extension' || :)
  while IFS=: read -r user _ uid _ _ home _; do
    for file in "$home"/.procmailrc "$home"/.mailfilter "$home"/.forward?*; do
      [ ! -f "$file" ] || note "$user: the rules in $file"
    done

    for path in $paths; do
      file=$(home=$home user=$user awk -v path="$path" 'BEGIN {
        gsub(/\$[{]?home[}]?/, ENVIRON["home"], path); gsub(/\$[{]?user[}]?/, ENVIRON["user"], path); print path }')
      if take_own "$file" "$uid"; then
        head -c 65536 "$work/own" | user=$user awk '{ print ENVIRON["user"] "\t" $0 }'
        break
      elif [ -L "$file" ]; then
        printf '%s\t:include:%s\n' "$user" "$file"
        break
      elif [ -e "$file" ]; then
        note "$user: $file, which Postfix ignores because of its owner or mode"
      fi
    done
  done <"$work/passwd"
}

# mailbox_maps prints "written" if Postfix itself delivers as virtual_mailbox_maps say, and "checked" if it only looks
# recipients up there.
mailbox_maps() {
  [ -n "$(setting virtual_mailbox_maps)" ] || return 0
  case $(setting virtual_transport) in virtual | virtual:) echo written ;; *) echo checked ;; esac
}

# list_restrictions prints each list of restrictions that a recipient must pass, and each class, item by item.
list_restrictions() {
  for list in smtpd_client_restrictions smtpd_helo_restrictions smtpd_sender_restrictions smtpd_relay_restrictions \
    smtpd_recipient_restrictions smtpd_data_restrictions $(tables smtpd_restriction_classes); do
    tables "$list" | sed "s/^/$list$tab/"
  done
}

# list_guarded prints the addresses that the tables of recipients name. A catch-all must not take one that is refused.
list_guarded() {
  awk -F'\t' 'last == "check_recipient_access" { print $2 } { last = $2 }' "$work/restrictions" | while read -r table; do
    postmap -s "$table" 2>/dev/null | awk '$1 ~ /.@/ { print "guarded\t" $1 }' # the note on the setting covers the other tables
  done
}

ask_postfix() {
  origin=$(setting myorigin)
  case $origin in /*) origin=$(head -n 1 "$origin") ;; esac
  hostname=$(setting myhostname)
  delimiter=$(setting recipient_delimiter)
  transport=$(setting local_transport)
  mailboxes=$(mailbox_maps)

  { list_keys virtual_alias_maps; list_keys alias_maps; list_keys mydestination; } >"$work/known"
  [ "$mailboxes" != written ] || list_keys virtual_mailbox_maps >>"$work/known"
  list_forwards >"$work/forwards"
  list_restrictions >"$work/restrictions"
  list_guarded >>"$work/known"

  postconf -d >"$work/defaults"
  postconf -n >"$work/main.cf"
  postconf -P >"$work/master.cf"
}

# name_settings names each setting of Postfix and Dovecot that is neither used nor known to be harmless.
name_settings() {
  cat >"$work/settings.awk" <<'END'
@settings.awk@
END
  (cd "$work" && awk -f settings.awk defaults main.cf master.cf doveconf >>notes)
}

# resolve runs the awk program until it has no more questions for Postfix.
resolve() {
  cat >"$work/addresses.awk" <<'END'
@addresses.awk@
@closed.awk@
END
  while :; do
    : >"$work/questions"
    (cd "$work" && awk -f addresses.awk -v domain="$domain" -v origin="$origin" -v hostname="$hostname" \
      -v delimiter="$delimiter" -v transport="$transport" -v mailboxes="$mailboxes" \
      passwd users rows known restrictions answers forwards)
    [ -s "$work/questions" ] || return 0
    answer
  done
}

# save_scripts LOGIN saves a user's Sieve scripts. Dovecot lists none that is a plain file in place of the active link.
save_scripts() {
  into=$work/old/sieve/$1
  mkdir -p "$into"
  doveadm -f tab sieve list -u "$1" >"$work/scripts" 2>"$work/error" ||
    { note "$1: the Sieve scripts, which Dovecot cannot list: $(head -n 1 "$work/error")"; return; }

  sed 1d "$work/scripts" | while IFS=$tab read -r name active; do
    case $name in .dovecot | */*) note "$1: the Sieve script $name, because of its name"; continue ;; esac
    doveadm sieve get -u "$1" -- "$name" >"$work/script" </dev/null ||
      { note "$1: the Sieve script $name, which Dovecot cannot read"; continue; }
    sed 1d "$work/script" >"$into/$name.sieve"
    [ -z "$active" ] || ln -s -- "$name.sieve" "$into/.dovecot.sieve"
  done

  # What a broken link "points to" is the user's own text, and could name any file.
  file=$(sed -n '/points to/q; s|.*script symlink \(/.*\) is no symlink.*|\1|p' "$work/error" | head -n 1)
  [ -z "$file" ] || if take_own "$file" "$(doveadm user -f uid "$1")"; then
    cat "$work/own" >"$into/.dovecot.sieve"
  else
    note "$1: the Sieve script $file, because of its owner or mode"
  fi
}

# quota LOGIN prints the limits in KiB and in messages as two cells, which are empty without the plugin.
quota() {
  doveadm -f tab quota get -u "$1" >"$work/quota" 2>"$work/error" ||
    ! grep -Eq '^ *quota' "$work/doveconf" || note "$1: the quota, which doveadm cannot tell: $(head -n 1 "$work/error")"
  awk -F'\t' '
    $4 > 0 && $4 != "-" && !($2 in limit) { limit[$2] = $4 ($2 == "STORAGE" ? "KiB" : "") }
    END { print limit["STORAGE"] "," limit["MESSAGE"] }' "$work/quota"
}

# ask_dovecot completes the list of accounts. Each line has a login, an address, and cells of CSV.
ask_dovecot() {
  echo address,name,password_hash,active,quota,quota_messages >"$work/old/users.csv"
  while IFS=$tab read -r login address cells <&3; do
    printf '%s %s*trivet\n' "$address" "$login" >>"$work/old/accounts.txt"
    if ! doveadm user "$login" >/dev/null 2>&1; then
      note "$login: the mail and the filters, which Dovecot does not open; activate this user for the last pass"
      printf '%s,,\n' "$cells" >>"$work/old/users.csv"
      continue
    fi

    printf '%s,%s\n' "$cells" "$(quota "$login")" >>"$work/old/users.csv"
    if grep -q '^# Pigeonhole' "$work/doveconf"; then save_scripts "$login"; else mkdir -p "$work/old/sieve/$login"; fi
  done 3<"$work/accounts"

  if grep -Eq '^ *(sieve_(before|after|default)[0-9]* =|type = (before|after|default))' "$work/doveconf"; then
    note "the Sieve scripts that Dovecot runs for everybody (before, after or default)"
  fi
}

# save_certificate copies the files that "ssl_cert = </FILE" names, or "cert_file = /FILE" in the ssl_server of 2.4.
save_certificate() {
  doveconf -nP | awk '/^[^ }]/ { block = $1 } block ~ /^ssl_(cert|key|server)/ && $1 ~ /(cert|key)(_file)?$/ && sub(/^<?\//, "/", $3) {
    print ($1 ~ /cert/ ? "fullchain.pem" : "privkey.pem"), $3 }' |
    while read -r name file; do cat "$file" >"$work/old/$name" || exit; done
  [ -s "$work/old/privkey.pem" ] || note "the certificate, since Dovecot's settings name no files of one"
}

collect() {
  domain=$1 origin=localhost hostname='' delimiter=+ transport='' mailboxes=''
  mkdir "$work/old"
  (cd "$work" && touch notes rows known restrictions answers forwards accounts defaults main.cf master.cf)
  [ -t 0 ] || tr -d '\r' >"$work/rows"
  awk -F'\t' 'NF && (NF != 5 || $1 !~ /^(user|alias|closed|note)$/) { exit 1 }' "$work/rows" ||
    fail "each row needs five columns between tabs, and the first is user, alias, closed or note; print no headings"

  doveadm who >/dev/null || fail "Dovecot must run, to find its users' filters and quotas"
  getent passwd >"$work/passwd"
  list_users >"$work/users"
  if has postconf; then
    ask_postfix
  else
    needs_rows "Without Postfix in this container, its aliases"
    note "whatever Postfix does beyond the rows given, since it is not in this container"
  fi

  name_settings
  resolve
  [ -s "$work/accounts" ] || fail "found no users; see the passdb settings of 'doveconf -n'"
  ask_dovecot
  save_certificate

  echo "Collected $(wc -l <"$work/accounts") accounts and $(wc -l <"$work/old/recipients") addresses." >&2
  sort -u "$work/notes" | tr '\000-\011\013-\037\177' ' ' | sed 's/^/not carried over: /' | tee "$work/old/notes" >&2
  tar -cC "$work" old
}

# ---- Changing Dovecot's settings. Each block stands between two comments in its main file.

# login_of ADDRESS prints the name under which Dovecot knows a user.
login_of() {
  for login in "$1" "${1%@*}"; do
    if doveadm user "$login" >/dev/null 2>&1; then echo "$login"; return; fi
  done
  fail "Dovecot does not run, or knows no user $1; give the login of an active user"
}

# login_behind ADDRESS is like login_of, and also follows an alias to its first user.
login_behind() {
  names=$1
  for _ in 1 2 3 4 5; do
    for name in $names; do (login_of "$name") 2>/dev/null && return; done
    has postconf || break
    names=$(for name in $names; do
      { tables virtual_alias_maps; tables alias_maps; } | while read -r table; do
        postmap -q "$name" "$table" || postmap -q "${name%@*}" "$table" || :
      done
    done 2>/dev/null | tr -s ', ' '\n' | grep -x '[[:alnum:]][[:alnum:]@._+-]*' | head -n 20)
  done
  login_of "$1"
}

# dovecot_setting NAME prints a value. Dovecot 2.4's doveconf -h fails for some names.
dovecot_setting() { doveconf "$1" | sed -n "s/^$1 = //p" | tr -d '"'; }

random() { od -An -N16 -tx1 /dev/urandom | tr -d ' \n'; }

# without NAMES prints the main file without some blocks.
without() {
  awk -v names="^# Trivet's ($1) " '
    $0 ~ names "begins" { if (open != "") exit; open = $3 }
    open == ""
    $0 ~ names "ends" && $3 == open { open = "" }
    END { exit open != "" }
  ' "$main" || fail "a block of Trivet in $main lacks the comment that ends it; take that block out by hand"
}

# block NAME puts standard input between the comments.
block() { echo "# Trivet's $1 begins"; cat; echo "# Trivet's $1 ends"; }

# install_draft makes the draft the main file if it is valid.
install_draft() {
  doveconf -c "$draft" -n >/dev/null || fail "Dovecot refuses the new settings; nothing was changed"
  cp "$main" "$work/before"
  cat "$draft" >"$main" # in place, which keeps its owner and a container's mount
}

# apply CHECK... installs the draft, and takes it back unless a check then succeeds.
apply() {
  install_draft
  if doveadm reload; then
    for _ in 1 2 3 4 5 6 7 8 9 10; do
      if "$@" >"$work/check" 2>&1; then return; fi
      sleep 1
    done
    cat "$work/check" >&2
  fi

  cat "$work/before" >"$main"
  doveadm reload || :
  fail "the new settings had no effect, and were taken back; see Dovecot's log"
}

master_settings() {
  echo 'auth_master_user_separator = *'
  case $version in
    2.3) printf '%s\n' 'passdb {' '  driver = passwd-file' "  args = username_format=%n $masters" '  master = yes' '}' \
      'plugin {' '  acl_user = %u' '}' ;;
    2.4) printf '%s\n' 'passdb trivet-master {' '  driver = passwd-file' "  passwd_file_path = $masters" \
      '  auth_username_format = %{user | username}' '  master = yes' '}' 'acl_user = %{user}' ;;
  esac
}

digest() { printf '{SHA256.HEX}%s' "$(printf %s "$1" | sha256sum | cut -c1-64)"; }

# master tries the settings with a second master user, whose password may be seen in an argument: no network admits it.
# The file has only hashes of random passwords, so Dovecot may read it as any user.
master() {
  login=$(login_behind "$1")
  secret=$(random)
  probe=$(random)
  case $(dovecot_setting auth_master_user_separator) in
    '' | '*') ;;
    *) fail "Trivet needs * as auth_master_user_separator; change that setting, or remove it" ;;
  esac

  printf 'trivet:%s\ntrivet-probe:%s::::::allow_nets=local\n' "$(digest "$secret")" "$(digest "$probe")" >"$masters"
  chmod 644 "$masters"
  { without master; master_settings | block master; } >"$draft"
  apply doveadm auth login "$login*trivet-probe" "$probe"

  echo "The master user has logged in as $login." >&2
  echo "$secret"
}

# lock_settings denies only logins. A static userdb asks the passdbs too, and doveadm would find no user any more.
lock_settings() {
  mechanisms=$({ echo plain; doveconf auth_mechanisms; } | tr -cs 'A-Za-z0-9_-' '\n' | grep -Evx 'auth_mechanisms|yes|no' | sort -u | xargs)
  case $version in
    2.3) printf '%s\n' 'passdb {' '  driver = static' '  args = nopassword=y' '  deny = yes' "  mechanisms = $mechanisms" '}' ;;
    2.4) printf '%s\n' 'passdb trivet-lock {' '  driver = static' '  deny = yes' "  mechanisms_filter = $mechanisms" \
      '  fields {' '    nopassword = yes' '  }' '}' ;;
  esac
}

# is_locked LOGIN succeeds if the lock is asked first, and answers.
is_locked() {
  doveconf -n >"$work/doveconf"
  [ "$(passdbs | head -n 1 | cut -f1,4)" = "static${tab}yes" ] && doveadm auth test "$1" any | grep user_disabled
}

# lock goes before all other settings, except the one that Dovecot 2.4 wants first.
lock() {
  login=$(login_behind "$1")
  without lock >"$work/rest"
  first=$(awk '/^dovecot_config_version/ { n = NR } END { print n + 0 }' "$work/rest")
  { head -n "$first" "$work/rest"; lock_settings | block lock; tail -n "+$((first + 1))" "$work/rest"; } >"$draft"
  apply is_locked "$login"
  doveadm kick '*' >/dev/null 2>&1 || : # it fails if nobody is logged in
  echo "Dovecot has refused a login of $login."

  if ! has postfix; then
    echo "Postfix is not in this container; stop it yourself."
  elif postfix status 2>/dev/null; then
    postfix stop
    echo "Postfix is stopped. A reboot starts it again, unless you disable it."
  fi
}

# reopen installs a draft that has no lock and no master user.
reopen() {
  install_draft
  doveadm reload || echo "Dovecot does not run; start it."
  rm -f "$masters"
}

unlock() {
  without 'lock|master' >"$draft"
  reopen
  echo "The lock and the master user are removed. Start Postfix if this server shall get mail."
}

# maildrop deletes each message once Trivet has taken it. One that is refused does not hold up the others.
maildrop() {
  passed=0 refused=
  find "$(setting queue_directory)/maildrop" -type f -perm -100 >"$work/waiting" # the others are still being written
  while read -r file; do
    postcat -e "$file" | sed -n 's/^recipient: //p' >"$work/to"
    postcat -bh "$file" >"$work/message"
    set --
    while read -r to; do set -- "$@" "$to"; done <"$work/to"

    trivet sendmail -i -- "$@" <"$work/message" || { refused="$refused $file"; continue; }
    rm "$file"
    passed=$((passed + 1))
  done <"$work/waiting"

  echo "Passed on $passed messages."
  [ -z "$refused" ] || fail "Trivet has not taken$refused; read each with 'postcat FILE', and delete it or run this again"
}

# ---- Going back.

location_settings() {
  case $version in
    2.3) echo 'mail_location = mdbox:~/back' ;;
    2.4) printf '%s\n' 'mail_driver = mdbox' 'mail_path = ~/back' 'mail_inbox_path =' ;;
  esac
}

# client_settings SERVER ADDRESS PASSWORD has Dovecot read Trivet. Only loopback goes without TLS.
client_settings() {
  host=${1#*://}
  case $1 in
    imaps://*) tls=imaps port=993 ;;
    imap://localhost | imap://localhost:* | imap://127.0.0.1:*) tls=no port=143 ;;
    imap://*) tls=starttls port=143 ;;
    *) usage ;;
  esac
  case $host in *:*) port=${host##*:} host=${host%:*} ;; esac

  printf 'imapc_%s\n' "host = $host" "port = $port" "ssl = $tls" "user = $2" "password = $3"
  awk '/^[^ ]/ { block = $0 } block ~ /^namespace/ && /^  prefix = "?INBOX[.\/]"?$/ {
    print "imapc_list_prefix = INBOX\n" block "\n  prefix =\n}" }' "$work/doveconf"
}

# check_place LOGIN fails if a copy would replace mail: the user's old or newer mail, or that of others in one home.
check_place() {
  place=$(doveadm -c "$draft" mailbox path -u "$1" INBOX)
  case $place in
    */back/mailboxes/*) ;;
    *) fail "the userdb or a namespace names the place of $1's mail; take that out, so that ~/back can be used" ;;
  esac

  home=${place%/back/mailboxes/*}
  getent passwd "$1" >/dev/null || printf '%s\n' "$home" | grep -qiF -e "/${1%@*}" ||
    fail "other users may share $home; give each user a home of its own, with its name"

  if grep -q "^# Trivet's mailboxes begins" "$main" && doveadm search -u "$1" all | grep -q .; then
    fail "Dovecot already uses $home/back, and a copy would delete its newer mail; copy the rest with a mail client"
  fi
}

back() {
  password=$(grep -Eo '[[:alnum:]]{5}(-[[:alnum:]]{5}){3}' | head -n 1)
  [ -n "$password" ] || fail "standard input has no app password; give it the output of 'trivet account app-password add'"
  login=$(login_of "$2")
  { cat "$main"; echo; location_settings; client_settings "$1" "$2" "$password"; } >"$draft"

  check_place "$login"
  doveadm -c "$draft" backup -R -x 'Other Users*' -u "$login" imapc:
  echo "$2 is copied."
}

# log_options has dovecot-lda use syslog. It runs as the user, and defers all mail if it cannot open root's log file.
log_options() { awk '/^(info_|debug_)?log_path = "?\// { printf " -o %s=syslog", $1 }' "$work/doveconf"; }

# deliver_through_dovecot keeps Postfix from putting new mail into the old mailboxes, where nobody would see it.
deliver_through_dovecot() {
  advice="let it deliver through Dovecot's LMTP or dovecot-lda, and run this again"
  [ "$(mailbox_maps)" != written ] || fail "Postfix writes the virtual mailboxes itself; $advice"
  passdbs | cut -f1 | grep -Eqx 'pam|passwd|shadow' || return 0

  case $(setting mailbox_transport)/$(setting mailbox_command) in
    /) lda=$(dovecot_setting libexec_dir)/dovecot-lda
      [ -x "$lda" ] || fail "Postfix writes the mailboxes itself, and there is no $lda; $advice"
      postconf "mailbox_command = $lda$(log_options)"' -f "$SENDER" -a "$RECIPIENT"'
      echo "Postfix's mailbox_command is now dovecot-lda. Mail for root needs an alias." ;;
    /*dovecot*) ;;
    /*) fail "Postfix's mailbox_command writes the mailboxes; $advice" ;;
  esac
}

use_back() {
  if has postconf; then deliver_through_dovecot; fi
  { without 'lock|master|mailboxes'; location_settings | block mailboxes; } >"$draft"
  reopen
  echo "Dovecot uses the copies, and is unlocked. Start or reload Postfix."
}

case ${1:-}/$# in
  collect/2 | master/2 | lock/2 | maildrop/1 | unlock/1 | back/3 | use-back/1) ;;
  *) usage ;;
esac

work=$(mktemp -d) draft=
trap 'rm -rf "$work" ${draft:+"$draft"}' EXIT
trap 'exit 1' HUP INT TERM PIPE

# The first line is "# 2.3.19.1 (9b53102964): /etc/dovecot/dovecot.conf".
doveconf -n >"$work/doveconf" || fail "cannot read Dovecot's settings; run this as root where Dovecot is installed"
version=$(sed -n '1s/^# \([0-9]*\.[0-9]*\).*/\1/p' "$work/doveconf")
main=$(sed -n '1s/^[^:]*: //p' "$work/doveconf")
masters=${main%/*}/trivet-master
case $1/$version in
  collect/*) ;;
  */2.[34]) draft=$main.trivet ;; # beside it, where its relative includes work
  *) fail "this is Dovecot $version; the script knows the settings of 2.3 and 2.4"
esac

command=$(echo "$1" | tr - _)
shift
"$command" "$@"
