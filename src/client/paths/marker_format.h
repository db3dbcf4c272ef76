// The files that stand for a cluster at a PATH of `lockstep run --file`. This header is also C, for
// the preloaded library. clients/c/marker.db is the marker's golden file.
//
//   File                    Content                        Meaning
//   PATH                    kMarkerBytes                   The cluster has tables.
//   PATH-wal                A directory                    The cluster has no tables.
//   .NAME.lockstep          Nothing                        The marker was there. This is the note.
//   .NAME.lockstep          Any text                       The same, and DROP TABLE is refused.
//   .NAME.lockstep.new      Any text                       It is about to become the note.
//   /dev/shm/lockstep-D-I   Any text                       It replaces a note that is not writable.
//
// D and I are the marker's device and inode. The marker has no version, because its bytes must
// never change: images contain copies of it, and every release must recognise them.
#pragma once

// Bytes 16 and 17 are no valid page size, so any other SQLite reports "file is not a database".
static const char kMarkerBytes[4096] =
    "SQLite format 3\0"
    "\n"
    "This file stands for a database in a Lockstep cluster, and holds no data.\n"
    "A program reaches the database by opening this path under `lockstep run --file`.\n"
    "A copy of this file is no backup, and deleting it does not empty the database.\n"
    "For a backup, use the command .backup of the shell `lockstep`.\n";

static const char kNoteSuffix[] = ".lockstep";
static const char kSpareNoteFormat[] = "/dev/shm/lockstep-%ju-%ju";
static const char kNoteAgainstDrops[] =
    "A program may have taken the database of a Lockstep cluster for a new one, because its\n"
    "marker file was missing or could not be read. While this file exists, DROP TABLE is refused\n"
    "for tables that have rows. Delete it to allow that again.\n";
