"""Runs thunderbird.js, or $SCRIPT, in a headless Thunderbird, by Marionette. Arguments: URL USER PASSWORD."""
import json
import os
import pathlib
import socket
import subprocess
import sys
import time

profile = pathlib.Path.home() / "profile"
profile.mkdir()
preferences = {
    "marionette.port": 0,
    "network.dns.disabled": True,
    "network.manage-offline-status": False,
    "signon.rememberSignons": True,
    "offline.autoDetect": False,
    "mail.provider.suppress_dialog_on_startup": True,
    "mail.shell.checkDefaultClient": False,
    "mailnews.start_page.enabled": False,
}
(profile / "user.js").write_text(
    "".join(f"user_pref({json.dumps(k)}, {json.dumps(v)});\n" for k, v in preferences.items()))


def connect():
    port = profile / "MarionetteActivePort"
    for _ in range(1200):
        if port.exists() and port.read_text():
            return socket.create_connection(("127.0.0.1", int(port.read_text())), 240).makefile("rwb")
        time.sleep(0.2)
    sys.exit("Thunderbird does not start")


def receive(stream):
    length = b""
    while (digit := stream.read(1)).isdigit():
        length += digit
    return json.loads(stream.read(int(length)))


def call(stream, command, **parameters):
    message = json.dumps([0, 1, command, parameters]).encode()
    stream.write(b"%d:%s" % (len(message), message))
    stream.flush()
    _, _, error, result = receive(stream)
    if error:
        sys.exit(f"{command}: {error}")
    return result


with subprocess.Popen(["thunderbird", "--headless", "--marionette", "--no-remote", "--profile", profile],
                      env={**os.environ, "MOZ_REMOTE_ALLOW_SYSTEM_ACCESS": "1"}) as thunderbird:
    try:
        stream = connect()
        receive(stream)
        call(stream, "WebDriver:NewSession", timeouts={"script": 180_000})
        call(stream, "Marionette:SetContext", value="chrome")
        script = pathlib.Path(os.environ.get("SCRIPT", pathlib.Path(__file__).with_suffix(".js"))).read_text()
        result = call(stream, "WebDriver:ExecuteScript", args=sys.argv[1:],
                      script=script + "return main(...arguments);")
        if result["value"] != "done":
            sys.exit(f"Thunderbird asks: {call(stream, 'WebDriver:GetAlertText')}")
    finally:
        thunderbird.terminate()
