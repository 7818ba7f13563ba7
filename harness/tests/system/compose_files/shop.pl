# `db` echoes lines. `web` serves HTTP with one connection to it, which `web reconnect` replaces after an error.
my ($role, $reconnects) = @ARGV;
$SIG{PIPE} = "IGNORE";
socket(LISTENER, 2, 1, 0);
setsockopt(LISTENER, 1, 2, 1);
bind(LISTENER, pack("Sna4x8", 2, 8000, "")) && listen(LISTENER, 64) or die $!;
my $is_connected;
while (1) {
    accept(my $client, LISTENER) or next;
    if ($role eq "db") {
        syswrite($client, $_) while <$client>;
        next;
    }
    while (<$client>) { last if /^\r$/ }
    if (!$is_connected and my $address = gethostbyname("db")) {
        socket(DATABASE, 2, 1, 0);
        $is_connected = connect(DATABASE, pack("Sna4x8", 2, 8000, $address));
    }
    my $is_ok = $is_connected && syswrite(DATABASE, "\n") && sysread(DATABASE, my $reply, 1);
    $is_connected = 0 if $reconnects && !$is_ok;
    syswrite($client, "HTTP/1.0 " . ($is_ok ? "200 OK" : "500 Error") . "\r\n\r\n");
}
