#!/usr/bin/perl
# Prints what DBI returns for types, reused statements, metadata, errors and transactions.
use strict;
use warnings;
use Data::Dumper;
use DBI qw(:sql_types);

$Data::Dumper::Sortkeys = $Data::Dumper::Useqq = 1;
my $db = DBI->connect('dbi:SQLite:app.db', '', '',
    {RaiseError => 1, PrintError => 0, sqlite_unicode => 1, sqlite_extended_result_codes => 1});
$db->do('PRAGMA foreign_keys = ON');
$db->do('CREATE TABLE item (id INTEGER PRIMARY KEY, value UNIQUE, parent INT NOT NULL DEFAULT 1 REFERENCES item)');
my $insert = $db->prepare('INSERT INTO item (value) VALUES (?)');
for my $value (['9223372036854775807', SQL_BIGINT], [0.25, SQL_DOUBLE], ["\0\xff", SQL_BLOB],
    [undef, SQL_VARCHAR], ["Zo\x{eb} \x{1f4da}", SQL_VARCHAR]) {
    $insert->bind_param(1, @{$value});
    print Dumper($insert->execute, $db->last_insert_id);
}
my $select = $db->prepare('SELECT * FROM item WHERE id > ?');
$select->execute(0);
print Dumper(@{$select}{qw(NAME TYPE NULLABLE NUM_OF_PARAMS)}, $select->fetchall_arrayref);

for my $sql ('UPDATE item SET value = 1', 'UPDATE item SET parent = 99', 'SELECT * FROM missing') {
    die "$sql should have failed\n" if eval { $db->do($sql) };
    print Dumper($db->err, $db->errstr);
}
for my $end (qw(rollback commit)) {
    $db->begin_work;
    print Dumper(scalar $insert->execute_array({}, ["$end 1", "$end 2"]), $db->sqlite_get_autocommit);
    $db->$end;
    print Dumper($db->selectall_hashref($select, 'id', {}, 5), $db->sqlite_get_autocommit);
}

print Dumper($_->fetchall_arrayref) for $db->table_info(undef, undef, '%', 'TABLE'),
    $db->column_info(undef, undef, 'item', '%'), $db->primary_key_info(undef, undef, 'item'),
    $db->foreign_key_info(undef, undef, 'item', undef, undef, 'item');
print Dumper($db->sqlite_table_column_metadata('main', 'item', 'id'), $db->ping);
$db->disconnect;
