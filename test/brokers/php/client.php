<?php
// Uses PHP's stomp extension as a web application does, with a connection for each step.
// Prints what it observed as JSON. Usage: php client.php PORT

function connect(array $headers = []): Stomp {
    $stomp = new Stomp("tcp://127.0.0.1:{$GLOBALS['argv'][1]}", "", "", $headers);
    $stomp->setReadTimeout(120);
    return $stomp;
}

function send(string $destination, string $body, array $headers = []): void {
    $stomp = connect();
    if (!$stomp->send($destination, $body, $headers + ["persistent" => "true", "receipt" => "r"]))
        throw new Exception($stomp->error());
}

function receive(Stomp $stomp, string $destination, array $headers = []): StompFrame {
    $stomp->subscribe($destination, $headers);
    return $stomp->readFrame();
}

/** `ack` repeats the frame's headers, which include the content-length of a binary body. */
function acknowledge(Stomp $stomp, StompFrame $frame): bool {
    return $stomp->ack($frame, ["receipt" => "ack"]);
}

$observed = [];

send("/queue/php.bytes", "a\0b", ["content-length" => "3"]);
$stomp = connect();
$frame = receive($stomp, "/queue/php.bytes");
$observed["bytes"] = [bin2hex($frame->body), acknowledge($stomp, $frame)];

send("/queue/php.redelivered", "Zoë 😀");
$stomp = connect();
receive($stomp, "/queue/php.redelivered");
$stomp = null;
$stomp = connect();
$frame = receive($stomp, "/queue/php.redelivered");
$observed["redelivered"] = [$frame->body, $frame->headers["redelivered"], acknowledge($stomp, $frame)];

$stomp = connect();
foreach (["abort", "commit"] as $end) {
    $stomp->begin($end);
    $stomp->send("/queue/php.transacted", $end, ["transaction" => $end]);
    $stomp->$end($end, ["receipt" => $end]);
}
$observed["transacted"] = receive($stomp, "/queue/php.transacted")->body;

$requester = connect();
$requester->subscribe("/temp-queue/replies");
$requester->send("/queue/php.requests", "price", ["reply-to" => "/temp-queue/replies"]);
$stomp = connect();
send(receive($stomp, "/queue/php.requests")->headers["reply-to"], "3");
$observed["reply"] = $requester->readFrame()->body;

echo json_encode($observed);
