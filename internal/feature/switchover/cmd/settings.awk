# This program names each setting of Postfix and Dovecot that the script has not used, unless it is known to be
# harmless: it concerns only the old machine, or Trivet does as much by itself. So an unknown rule is never passed over.
BEGIN {
  postfix = "alias_(maps|database)|virtual_(alias|mailbox)_(maps|domains|base)|virtual_([ug]id_maps|minimum_uid)|my(destination|domain|hostname|origin)" \
    "|recipient_delimiter|forward_path|(local|virtual|mailbox)_transport|home_mailbox|mynetworks_style|append_dot_mydomain|biff|compatibility_level" \
    "|.*_(directory|path|tls_CA(path|file)|cache_database|loglevel|concurrency_limit|destination_recipient_limit|timeout)|smtpd_banner|mail_(name|owner)" \
    "|setgid_group|inet_(interfaces|protocols)|multi_instance_.*|maillog_file|syslog_.*|debug.*|proxy_read_maps|default_database_type|disable_vrfy_command" \
    "|smtpd_tls_((cert|key|dh1024_param)_file|chain_files|auth_only|received_header)|smtpd?_use_tls|(smtpd?_)?tls_.*(protocols|ciphers|cipherlist)" \
    "|smtpd_sasl_(auth_enable|type|security_options|local_domain)|broken_sasl_auth_clients|smtpd_(helo_required|restriction_classes)|milter_macro_daemon_name"
  restriction = "permit|permit_(mynetworks|sasl_authenticated|auth_destination)|(reject|defer)_unauth_destination|reject_unlisted_recipient"

  dovecot = "dovecot_.*_version|.*_(dir|path|limit|count)|(auth_|mail_|log_)?(debug|verbose).*|log_.*|listen|protocols|hostname|postmaster_address|login_greeting|managesieve_.*_capability" \
    "|.*mail_(location|driver|home|uid|gid|plugins|privileged_group|access_groups)|default_.*|recipient_delimiter|disable_plaintext_auth" \
    "|ssl|ssl_(cert|key|dh|min_protocol|cipher_list|prefer_server_ciphers|client_ca_.*|server/.*_file|server_.*_file)" \
    "|.*auth_(mechanisms|default_(realm|domain)|username_format|failure_delay|master_user_separator|allow_cleartext|cache_.*)" \
    "|(pass|user)db[^/]*/(driver|args|master|deny|mechanisms.*|.*password_scheme|.*service_name|(fields/)?(nopassword|uid|gid|home))" \
    "|service [^/]*/(.*_listener.*|user|group|chroot|process_min_avail)|namespace [^/]*/(mailbox [^/]*/(special_use|auto)|[a-z_]*)" \
    "|(.*/)?mail_plugins/(acl|imap_acl|quota|imap_quota|sieve)|(plugin/)?(quota|quota_(rule.*|vsizes|storage_size)|acl_(shared_dict|user)|sieve|sieve_dir)|quota .*|sieve_script .*"

  advice["relayhost"] = "trivet route set '*' HOST"
  advice["transport_maps"] = advice["smtp_tls_policy_maps"] = "trivet route set DOMAIN HOST --tls verify"
  advice["smtp_sasl_password_maps"] = "trivet route set DOMAIN HOST --user NAME --password-stdin"
  advice["sender_dependent_relayhost_maps"] = "trivet route set DOMAIN HOST --sender"
  advice["content_filter"] = advice["smtpd_milters"] = "trivet spam settings --clamd SOCKET, or --rspamd URL"
  advice["mynetworks"] = "trivet device add NETWORK ACCOUNT"
  advice["message_size_limit"] = "trivet policy set max-message-size SIZE"
  advice["relay_domains"] = "trivet secondary add DOMAIN"
  advice["check_sender_access"] = "trivet spam sender reject '*' SENDER"
  advice["check_client_access"] = "trivet ban add NETWORK"
  advice["check_recipient_access"] = "trivet group add ADDRESS MEMBER --senders local"
  advice["reject_rbl_client"] = "trivet spam dnsbl add ZONE"
}

FILENAME == "doveconf" && (/^[ \t]*(#|$)/) { next }
FILENAME == "doveconf" && /[{]$/ && !/ = / { sub(/^ */, ""); sub(/ *[{]$/, ""); block[++depth] = $0; next }
FILENAME == "doveconf" && /^ *[}]$/ { depth--; next }

{ name = $1; value = $0; sub(/^[^=]*= */, "", value) }
FILENAME == "defaults" { usual[name] = value; next }
FILENAME == "doveconf" { checkDovecot(); next }
{ checkPostfix() }

function isOneOf(text, pattern) { return text ~ "^(" pattern ")$" }
function shown() { return name ~ /password|secret|_key$/ || value ~ /password=/ ? name : name " = " value }

function checkDovecot(   i) {
  for (i = depth; i > 0; i--) name = block[i] "/" name
  if (value != "" && !isOneOf(name, dovecot) && !(name ~ /(^|\/)(acl|acl_driver)$/ && value == "vfile")) print "Dovecot's " shown()
}

function checkPostfix(   setting, n, i, word, commands) {
  setting = name; sub(/.*\//, "", setting)
  if (isHarmless(setting)) return

  n = split(setting " " value, word, /[ ,]+/)
  for (i = 1; i <= n; i++) if (word[i] in advice && !index(commands, advice[word[i]])) commands = commands "; see: " advice[word[i]]
  print "Postfix's " shown() commands
}

function isHarmless(setting) {
  if (value == "" || setting in usual && value == usual[setting] || isOneOf(setting, postfix)) return 1
  if (name ~ /^(submissions?|smtps|587|465)\//) { # Trivet asks for TLS and a login there
    if (setting ~ /^smtpd_tls_(security_level|wrappermode)$/) return 1
    if (setting ~ /_restrictions$/ && hasOnly(restriction "|reject")) return 1
  }

  if (setting ~ /^smtpd_.*_restrictions$/) return hasOnly(restriction)
  if (setting ~ /^smtpd?_tls_security_level$/) return hasOnly("may|none|dane")
  if (setting ~ /mailbox(_size)?_limit$/) return value == "0"
  if (setting == "mynetworks") return hasOnly("(.::ffff:)?127[.].*|.::1.(/128)?")
  return setting == "mailbox_command" && value ~ /dovecot-lda/
}

function hasOnly(pattern,   i, word) {
  for (i = split(value, word, /[ ,]+/); i > 0; i--) if (word[i] != "" && !isOneOf(word[i], pattern)) return 0
  return 1
}
