"""Has Evolution's data server find, read and write ann's collections. Arguments: URL USER PASSWORD."""
import sys
import time

import gi

gi.require_versions({"EDataServer": "1.2", "ECal": "2.0", "EBook": "1.2", "EBookContacts": "1.2",
                     "ICalGLib": "3.0"})
from gi.repository import EBook, EBookContacts, ECal, EDataServer, GLib, ICalGLib

url, user, password = sys.argv[1:]
registry = EDataServer.SourceRegistry.new_sync(None)
credentials = EDataServer.NamedParameters.new()
credentials.set("username", user)
credentials.set("password", password)
Supports = EDataServer.WebDAVDiscoverSupports


def until(what, look):
    for _ in range(300):
        while GLib.MainContext.default().iteration(False):
            pass
        if found := look():
            return found
        time.sleep(0.2)
    sys.exit(f"not seen: {what}")


def connect(extension, backend, supports, open_client):
    source = EDataServer.Source.new_with_uid(backend, None)
    source.get_extension(extension).set_backend_name(backend)
    webdav = source.get_extension("WebDAV Backend")
    found = EDataServer.webdav_discover_sources_sync(source, url, supports, credentials, None)[3]
    href = next(f.href for f in found if f.supports & supports)
    webdav.set_uri(GLib.Uri.parse(href, GLib.UriFlags.ENCODED))
    source.get_extension("Authentication").set_user(user)
    source.get_extension("Offline").set_stay_synchronized(True)
    registry.commit_source_sync(source, None)
    source = until("the source", lambda: registry.ref_source(backend))
    client = open_client(source)
    source.invoke_authenticate_sync(credentials, None)
    return client


calendar = connect("Calendar", "caldav", Supports.EVENTS,
                   lambda s: ECal.Client.connect_sync(s, ECal.ClientSourceType.EVENTS, 2, None))
[choir] = until("the series", lambda: calendar.get_object_list_sync("#t", None)[1])
choir.set_summary(choir.get_summary().replace("Choir", "Concert"))
calendar.modify_object_sync(choir, ECal.ObjModType.ALL, 0, None)
calendar.create_object_sync(ICalGLib.Component.new_from_string(
    "BEGIN:VEVENT\nUID:lunch\nSUMMARY:Lunch\nDTSTART:20300701T103000Z\nEND:VEVENT\n"), 0, None)

book = connect("Address Book", "carddav", Supports.CONTACTS,
               lambda s: EBook.BookClient.connect_sync(s, 2, None))
[jo] = until("the card", lambda: book.get_contacts_sync('(is "full_name" "Jörg")', None)[1])
jo.set_property("full-name", "Georg")
book.modify_contact_sync(jo, 0, None)
book.add_contact_sync(
    EBookContacts.Contact.new_from_vcard("BEGIN:VCARD\nVERSION:3.0\nFN:Eve\nEND:VCARD"), 0, None)
